// `sekali hook` writes a file that a node accepts, and shows no secret.

import { execFile } from 'node:child_process'
import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { readHooks } from '../../../client/contract/files/hooks-file.ts'

const COMMAND = join(import.meta.dirname, '../../../cluster/commands/hook.ts')

async function inNewFolder() {
  const cwd = await mkdtemp(join(tmpdir(), 'sekali-hook-'))
  onTestFinished(() => rm(cwd, { recursive: true }))
  const file = join(cwd, 'hooks.json')
  const run = async (line: string, input = '') => {
    const running = promisify(execFile)(process.execPath, [COMMAND, ...line.split(' ')], { cwd })
    running.child.stdin!.on('error', () => {}).end(input)
    return (await running).stdout
  }
  const hooks = async () =>
    readHooks(await readFile(file, 'utf8')).toSorted((a, b) => a.name.localeCompare(b.name))
  return { cwd, file, run, hooks }
}

test('hooks are added at once, rotated and removed', async () => {
  const { cwd, file, run, hooks } = await inNewFolder()
  await writeFile(join(cwd, 'secret'), Buffer.from('\ufeffhidden ü\r\n', 'utf16le'))

  await Promise.all([
    run('add pay --kind stripe', 'whsec_hidden\n'),
    run(
      'add ci --kind custom --token-header X-Token --id-field id --source-field a.b --secret-file secret',
    ),
  ])
  await run('add pay --rotate', 'whsec_new')

  const ci = { name: 'ci', kind: 'custom', token_header: 'x-token', id_field: 'id' }
  expect(await hooks()).toEqual([
    { ...ci, source_field: ['a.b'], secrets: ['hidden ü'] },
    { name: 'pay', kind: 'stripe', secrets: ['whsec_hidden', 'whsec_new'] },
  ])
  expect((await stat(file)).mode & 0o777).toBe(0o600)
  const listed = await run('list')
  expect(listed).toContain('pay  stripe  POST /hooks/pay  topics hooks.pay.**  secrets: 2\n')
  expect(listed).not.toContain('hidden')

  await expect(run('add pay --kind github', 'x')).rejects.toThrow('has a hook pay already')
  await expect(run('add pay --rotate', 'whsec_third')).rejects.toThrow('can have two secrets')
  await expect(run('add x --kind github', '\n')).rejects.toThrow('holds no secret')
  await expect(run('add x --kind github', '# GitHub\nx\n')).rejects.toThrow('a single line')
  await expect(run('remove ci --old-secret')).rejects.toThrow('has only one secret')
  await expect(run('remove pay --secret-file secret')).rejects.toThrow('deletes the whole hook')
  await Promise.all([run('remove pay --old-secret'), run('remove ci')])

  expect(await hooks()).toEqual([{ name: 'pay', kind: 'stripe', secrets: ['whsec_new'] }])
  expect((await readdir(cwd)).sort()).toEqual(['hooks.json', 'secret'])
})

test('a hook gets what its sender needs, and --set gives it any field', async () => {
  const { run, hooks } = await inNewFolder()
  const custom = [
    '--kind custom --signature-header S --split . --set signed_text={time}={body}',
    '--set time={item:t} --set time_skew_sec=60 --set id=[{"id":"{field:a}","on_conflict":"ignore"},"{hash}"]',
  ]

  const [shown, forTwilio] = await Promise.all([
    run('add a --kind meta', 'hidden'),
    run('add b --kind twilio --url https://a.test/hooks/b', 'hidden'),
    run(`add c ${custom.join(' ')}`, 'hidden'),
    expect(run('add x --kind twilio', 'x')).rejects.toThrow('url: is missing'),
    expect(run('add x --kind custom --set secrets=x', 'x')).rejects.toThrow('FIELD=VALUE'),
  ])

  const [meta, ...others] = await hooks()
  expect(shown).toContain(`verify token: ${meta!.verify_token}\n`)
  expect(forTwilio).toContain('this URL: https://a.test/hooks/b#rc=3&rp=ct,rt,5xx\n')
  expect(others).toMatchObject([
    { url: 'https://a.test/hooks/b' },
    {
      split: '.',
      signed_text: '{time}={body}',
      time_skew_sec: 60,
      id: [{ id: '{field:a}', on_conflict: 'ignore' }, '{hash}'],
    },
  ])
  await expect(run('add d --kind zoom', 'hidden')).rejects.toThrow('must differ from those of d')
})
