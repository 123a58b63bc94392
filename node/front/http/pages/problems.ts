// The pages that list all errors, and that explain one. Each error that a client gets has a link to
// its explanation.

import type { Handler } from 'hono'
import { ERROR_KINDS, type ErrorCode } from '../../../../client/contract/api/error-codes.ts'
import { problemType } from '../../../../client/contract/api/problem.ts'
import { PROBLEM_GUIDE, type Stored } from '../../../../client/contract/api/problem-guide.ts'
import { SekaliError } from '../../../../client/errors.ts'
import { escapeHtml, htmlPage } from './html.ts'

const STORED: Readonly<Record<Stored, string>> = {
  no: 'No. The request had no effect.',
  perhaps:
    'Nobody knows yet. Send the same ids again: then you get a clear answer, and nothing is stored twice.',
  read: 'A publish never gets this error.',
}

const CODES = Object.keys(ERROR_KINDS) as ErrorCode[]
const BY_PATH = new Map(CODES.map((code) => [problemType(code), code]))

export const problemsPage: Handler = () => htmlPage('sekali: problems', listOfProblems())

export const problemPage: Handler = (c) => {
  const code = BY_PATH.get(c.req.path)
  if (code === undefined) throw new SekaliError('not_found', 'there is no such problem')
  return htmlPage(`sekali: ${ERROR_KINDS[code].title}`, pageOf(code))
}

function listOfProblems(): string {
  const rows = CODES.map((code) => {
    const { status, title, retryable } = ERROR_KINDS[code]
    const link = `<a href=".${problemType(code)}"><code>${code}</code></a>`
    return `<tr><td>${status}</td><td>${link}</td><td>${escapeHtml(title)}.${retryable ? ' <span class="faint">Try again.</span>' : ''}</td></tr>`
  })
  return `<nav><a href="docs">API</a></nav>
<main>
<h1>Problems</h1>
<p>The body of an error is <code>application/problem+json</code> (RFC 9457). Your program should look at its <code>code</code>, which never changes. The other fields are for people.</p>
<table><thead><tr><th>Status</th><th>Code</th><th>Meaning</th></tr></thead><tbody>
${rows.join('\n')}
</tbody></table>
</main>`
}

function pageOf(code: ErrorCode): string {
  const { status, title, retryable } = ERROR_KINDS[code]
  const { meaning, stored, remedy } = PROBLEM_GUIDE[code]
  const shown = { type: problemType(code), title, status, code, retryable }
  return `<nav><a href="../problems">Problems</a> · <a href="../docs">API</a></nav>
<main>
<h1>${escapeHtml(title)}</h1>
<p class="faint"><code>${code}</code> · status ${status}</p>
<p>${prose(meaning)}</p>
<h2>Are the events stored?</h2>
<p>${prose(STORED[stored])}</p>
<h2>Can the same request succeed later?</h2>
<p>${retryable ? 'Yes.' : 'No. You must change it first.'}</p>
<h2>What to do</h2>
<p>${prose(remedy)}</p>
<h2>In the answer</h2>
<pre tabindex="0">${escapeHtml(JSON.stringify(shown, null, 2))}</pre>
</main>`
}

function prose(text: string): string {
  return escapeHtml(text).replaceAll(/`([^`]+)`/g, '<code>$1</code>')
}
