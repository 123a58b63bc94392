// CSV as spreadsheets and databases write it: which events it gives, and how a wrong row is reported.

import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { textOf } from '../../../../cluster/commands/input/file.ts'
import { csvEvents } from '../../../../cluster/commands/publish/csv-events.ts'
import type { Dialect } from '../../../../cluster/commands/publish/csv-rows.ts'

const told: string[] = []

/** Each event as its place, its id and its payload, and each error as its place and its reason. */
async function read(
  content: string | Buffer | Iterable<Buffer>,
  idColumn = 'id',
  dialect?: Dialect,
) {
  async function* chunks(): AsyncGenerator<Buffer> {
    yield* typeof content === 'string' || Buffer.isBuffer(content)
      ? [Buffer.from(content)]
      : content
  }
  told.length = 0
  const options = {
    topic: 'orders',
    source: '',
    idColumn,
    dialect,
    tell: (text) => void told.push(text),
  }
  const items: unknown[][] = []
  for await (const item of csvEvents(textOf(chunks(), 'a.csv'), 'a.csv', options)) {
    if (item.type === 'event') items.push([item.place, item.event.event_id, item.event.payload])
    if (item.type === 'bad') items.push([item.place, item.reason])
  }
  return items
}

const TABLE = 'Order ID,Total,Note\n007,1.50,"Müller: ""a""\nb"\n12345678901234567890,,5" disk\n'
const EVENTS = [
  ['007', { order_id: '007', total: '1.50', note: 'Müller: "a"\nb' }],
  ['12345678901234567890', { order_id: '12345678901234567890', total: '', note: '5" disk' }],
]

test.each([
  ['commas', TABLE],
  ['semicolons', TABLE.replaceAll(',', ';')],
  ['tabs and a header in quotes', TABLE.replaceAll(',', '\t').replace('Note', '"Note"')],
  ['bars and a header in quotes', TABLE.replaceAll(',', '|').replace('Note', '"Note"')],
  ['a space after each comma', TABLE.replaceAll(',', ', ')],
  ['CRLF', TABLE.replaceAll('\n', '\r\n')],
  ['CR', TABLE.replaceAll('\n', '\r')],
  ['no last line end', TABLE.trimEnd()],
  ['a byte order mark before a quote', `\ufeff${TABLE.replace('Order ID', '"Order ID"')}`],
  ['UTF-16', Buffer.from(`\ufeff${TABLE}`, 'utf16le')],
  ['another case and spacing', TABLE.replace('Order ID,Total', ' ORDER  id , total')],
  ['a line break in the header', TABLE.replace('Order ID', '"Order\nID"')],
  ['a title', `Orders, by id\n\n${TABLE}`],
  ['a title that is the name of the column', `Order ID,,\n,,\n${TABLE}`],
  ["Excel's line that names the separator", `sep=;\n${TABLE.replaceAll(',', ';')}`],
  ['empty rows', `\n${TABLE},,\n\n  \n`],
  ['a separator at the end of the header', TABLE.replace('Note', 'Note,')],
  ['a repeated header', `${TABLE}\ufeffOrder ID,Total,Note\n`],
  ['one byte in each chunk', [...Buffer.from(`\ufeff${TABLE}`)].map((byte) => Buffer.of(byte))],
])('a table with %s gives the same events, whose values are text', async (_, content) => {
  const items = await read(content, 'order_id')

  expect(items.map(([, ...event]) => event)).toEqual(EVENTS)
})

test('rows are the same wherever a chunk ends, also behind the bytes that hold the header', async () => {
  const rows = '2,"é ""a""\r\nb"\r\n\r\n3,c\r\n'
  const start = Buffer.from(`id,note\r\n1,${'x'.repeat(70_000)}\r\n`)

  const items = await read([start, ...[...Buffer.from(rows)].map((byte) => Buffer.of(byte))])

  expect(items.slice(1)).toEqual([
    ['line 3', '2', { id: '2', note: 'é "a"\nb' }],
    ['line 6', '3', { id: '3', note: 'c' }],
  ])
})

test('one column is a table, and what stands above its header is not left out in silence', async () => {
  expect(await read('Old orders\nID\n1\n')).toEqual([['line 3', '1', { id: '1' }]])
  expect(told).toEqual([expect.stringContaining('line 2 is the header')])
})

test('the id has no spaces around it, and the payload loses nothing', async () => {
  const [[, id, payload]] = await read(',id,__proto__,column_1\n0, 7 ,\ufffd,a;b\n')

  expect(id).toBe('7')
  expect(JSON.stringify(payload)).toBe(
    '{"column_1_":"0","id":" 7 ","__proto__":"\ufffd","column_1":"a;b"}',
  )
})

test.each(['1E5', '12e45', '1E10', '8E17', '1e+05', '1.2e+07', 'NA', 'null', '#12'])(
  'the id %s is taken neither for rounded nor for missing',
  async (id) => {
    expect(await read(`id\n${id}\n`)).toEqual([['line 2', id, { id }]])
  },
)

test.each([
  ['an empty id', ' ,b', 'its id, in the column "id", must not be empty'],
  ['a long id', `${'x'.repeat(256)},b`, 'longer than 255'],
  [
    'a rounded id',
    '8.20983E+17,b',
    'is 8.20983E+17, a number that a spreadsheet or a script has rounded',
  ],
  ['a rounded id with a decimal comma', '"8,20983E+17",b', 'has rounded'],
  ['an id that pandas has rounded', '8.209829119461545e+17,b', 'has rounded'],
  ['a negative rounded id', '-1e+16,b', 'has rounded'],
  ['an id that awk has rounded', '1.23457e+06,b', 'has rounded'],
  ...['NULL', '"\\N"', '#N/A', '#REF!'].map((id) => [`the id ${id}`, `${id},b`, 'a missing value']),
  ['too few values', '2', 'has 1 value, but the header has 2'],
  ['a comma without quotes', '2,Smith,', 'has 3 values, but the header has 2'],
  ['Windows-1252', '2,caf\xe9', 'is not UTF-8'],
])('a row with %s is named by its line, and the others go on', async (_, row, reason) => {
  const items = await read(Buffer.from(`id,note\r\n1,"a\r\nb"\r\n\r\n${row}\r\n3,c`, 'latin1'))

  expect(items.slice(1)).toEqual([
    ['line 5', expect.stringContaining(reason)],
    ['line 6', '3', { id: '3', note: 'c' }],
  ])
})

test.each([
  ['another column', 'nr;total\n1;2,50\n', /line 1 .* no column "id", only "nr", "total"/],
  ['a title and another column', 'Orders\nnr,total\n1,2\n', /line 2 .* no column "id"/],
  ['the name only as a value', 'nr,kind\n1,id\n2,b\n', /line 1 .* no column "id"/],
  ['one name twice', 'id,Name,name\n1,a,b\n', /line 1 has two columns "name"/],
  ['a header in Windows-1252', Buffer.from('id,caf\xe9\n1,2\n', 'latin1'), /line 1 is not UTF-8/],
  ['an open quote in the header', '"id,note\n1,a\n', /line 1 has a quote that is never closed/],
  ['a header without an end', `id,${'x'.repeat(70_000)}`, /first 65536 bytes have no header/],
  ['nothing', '', /is empty/],
])('a file with %s is refused as a whole', async (_, content, reason) => {
  await expect(read(content)).rejects.toThrow(reason)
})

describe('a wrong quote ends the import behind the rows before it', () => {
  test.each([
    ['if it is never closed', '2,"b\n3,c\n', /^line 3 has a quote that is never closed/],
    ['if it would swallow the next row', '2,"b\n3,"c"\n4,d\n', /^line 3 has a quote/],
    ['if it is escaped with a backslash', '2,"a \\"b\\" c"\n', /^line 3 has a quote/],
  ])('%s', async (_, rest, reason) => {
    expect(await read(`id,note\n1,a\n${rest}`)).toEqual([
      ['line 2', '1', { id: '1', note: 'a' }],
      ['a.csv', expect.stringMatching(reason)],
    ])
  })
})

test.each([
  ['an open quote', '"', 'x\n'],
  ['separators', '', ','],
])('an endless row of %s is given up after 1 MiB', async (_, start, part) => {
  let bytes = 0
  function* endless(): Generator<Buffer> {
    yield Buffer.from(`id,note\n1,${start}`)
    for (; ; bytes += 65_536) yield Buffer.alloc(65_536, part)
  }

  expect(await read(endless())).toEqual([['a.csv', expect.stringMatching(/^line 2 begins a row/)]])
  expect(bytes).toBeLessThanOrEqual(2 ** 20)
})

const sample = (name: string) => readFileSync(new URL(`exports/${name}`, import.meta.url))
const TWO_WAYS = (line: number) => [
  'a.csv',
  expect.stringMatching(new RegExp(`^line ${line} can be read in two ways.* --dialect database`)),
]
const payloadsOf = (items: unknown[][]) => items.map((item) => item[2] ?? item)

describe('the real exports of exports/make.sh', () => {
  const titles: (string | null)[] = JSON.parse(sample('titles.json').toString())
  const rowsWith = (missing: string | null, tab = '\t') =>
    titles.map((written, at) => {
      const title = written?.replace('\r\n', '\n').replace('\t', tab) ?? missing
      return { id: `${at + 1}`, title, again: title }
    })

  describe.each([
    ['postgresql.tsv', null],
    ['postgresql.psv', null],
    ['mariadb-batch.tsv', 'NULL'],
    ['mariadb-outfile.tsv', null],
  ])('%s', (name, missing) => {
    test('has the values of the database in its dialect', async () => {
      expect(payloadsOf(await read(sample(name), 'id', 'database'))).toEqual(rowsWith(missing))
    })

    test('without a dialect is published up to its first value in quotes', async () => {
      const rows = rowsWith(missing).slice(0, 2)
      expect(payloadsOf(await read(sample(name)))).toEqual([...rows, TWO_WAYS(4)])
    })
  })

  describe.each(['mariadb-enclosed.tsv', 'mariadb-enclosed.csv'])('%s', (name) => {
    test('has the values of the database in its dialect', async () => {
      const items = await read(sample(name), 'id', 'mysql-enclosed')

      expect(payloadsOf(items)).toEqual(rowsWith(null))
      expect(items.at(-1)![0]).toBe('line 19')
    })

    test('names its dialect if another one keeps the quotes of its header', async () => {
      await expect(read(sample(name), 'id', 'database')).rejects.toThrow('--dialect mysql-enclosed')
    })

    test('without a dialect ends at its first escape, and names its dialect', async () => {
      expect(payloadsOf(await read(sample(name)))).toEqual([
        rowsWith(null)[0],
        ['a.csv', expect.stringMatching(/^line 3 .* --dialect mysql-enclosed/)],
      ])
    })
  })

  test.each([
    ['postgresql-csv.tsv', '\t'],
    // A cell of LibreOffice holds no tab.
    ['libreoffice.tsv', ''],
  ])('%s asks for its dialect, and then has the values of the table', async (name, tab) => {
    const rows = rowsWith('', tab)

    expect(payloadsOf(await read(sample(name)))).toEqual([rows[0], TWO_WAYS(3)])
    expect(payloadsOf(await read(sample(name), 'id', 'spreadsheet'))).toEqual(rows)
  })

  test('a spreadsheet with a header in quotes needs no dialect', async () => {
    expect(payloadsOf(await read(sample('libreoffice-utf16-quoted.tsv')))).toEqual(rowsWith('', ''))
  })
})

/** The rows come byte by byte, behind the bytes that hold the header. */
async function notesOf(header: string, rows: string, dialect?: Dialect) {
  const start = `${header}\n${header.replace('note', 'x'.repeat(70_000))}\n`
  const bytes = [...Buffer.from(rows)].map((byte) => Buffer.of(byte))
  const items = await read([Buffer.from(start), ...bytes], 'id', dialect)
  return items.slice(1).map((item) => (item[2] ? (item[2] as { note: unknown }).note : item))
}

describe.each(['\t', '|'])('a file with the separator %j and without a dialect', (separator) => {
  const notes = (rows: string, dialect?: Dialect) =>
    notesOf(`id${separator}note`, rows.replaceAll('\t', separator), dialect)

  test.each([
    ['a quote that closes early', '"Heroes" (live)', '"Heroes" (live)'],
    ['a backslash that is no escape', 'C:\\Users', 'C:\\Users'],
    ['a CR within a value', 'a\rb', 'a\nb'],
  ])('goes on behind %s, which decides nothing for other rows', async (_, written, note) => {
    for (const next of ['"Low"', 'C:\\temp'])
      expect(await notes(`1\t${written}\n2\tb\n3\t${next}\n`)).toEqual([note, 'b', TWO_WAYS(5)])
  })

  test.each([
    ['a value in quotes', '2\t"Low"\n'],
    ['an empty value in quotes', '2\t""\n'],
    ['a doubled quote', '2\t"say ""hi"""\n3\tl1\\nl2\n4\t"big\n5\t12"\n'],
    ['a separator between quotes', '2\t"a\tb"\n'],
    ['a line break between quotes', '2\t"b\r\nc"\r\n'],
    ['quotes that would merge two rows', '2\t"a\n3\tb"\n'],
    ['quotes that would merge rows of other widths', '2\t"big\tx\n3\tmid\n4\t12"\n'],
    ['a quote that is never closed', '2\t"a\n3\tb\n'],
    ['an escaped line break between quotes', '2\t"a\\\nb"\n'],
    ['a CR between quotes, as MySQL leaves it', '2\t"a\rb"\n'],
    ['escaped quotes', '2\t"a \\"b\\" c"\n'],
    ['an escape', '2\tC:\\temp\n'],
    ['a NULL', '2\t\\N\n'],
    ['a backslash that would merge two rows', '2\ta\\\n3\tb\n'],
  ])('ends at %s, and names the option', async (_, rows) => {
    expect(await notes(`1\ta\n${rows}`)).toEqual(['a', TWO_WAYS(4)])
  })

  test('is as written with the dialect plain', async () => {
    expect(await notes('1\t"a\n2\t\\N\n3\tb"\n', 'plain')).toEqual(['"a', '\\N', 'b"'])
  })
})

test.each([
  ['"Doe, John"', '"Doe, John"'],
  [`"\x1b${'x'.repeat(99)}"`, `" ${'x'.repeat(58)}…`],
])(
  'the question for a dialect shows the value, and says that a repeat is safe',
  async (value, shown) => {
    expect(await read(`id\tnote\n1\t${value}\n`)).toEqual([
      ['a.csv', expect.stringContaining(`the value ${shown}. It is safe to repeat the command`)],
    ])
  },
)

test.each([
  ['id,note', '1,\\N\n'],
  ['id;note', '1;\\N\n'],
  ['"id"\t"note"', '"1"\t\\N\n'],
  ['"id"\t"note"', '"1"\t"C:\\\\new"\n'],
  ['"id","note"', '"1","C:\\\\new"\n'],
  ['"id","note"', '"1","a\\\nb"\n'],
])('below the header %j, the row %j of a database asks for a dialect', async (header, row) => {
  expect(await notesOf(header, row)).toEqual([TWO_WAYS(3)])
})

test.each(['id,note', '"id","note"'])(
  'below the header %s, ordinary backslashes are text',
  async (header) => {
    const notes = ['C:\\temp', 'C:\\', '\\\\server\\share', '\\N', '{"a":"C:\\\\new"}', 'a,\\N,b']
    const rows = notes.map((note, id) => `${id},"${note.replaceAll('"', '""')}"\n`)

    expect(await notesOf(header, rows.join(''))).toEqual(notes)
  },
)

test.each([
  ['a NUL', '"a\\0"', /^line 5 has a backslash/],
  ['a backslash that escapes nothing', '"C:\\New"', /^line 5 has a backslash/],
  ['a doubled quote', '"a""b"', /^line 5 has a quote/],
])('an export with ENCLOSED BY ends at %s', async (_, value, reason) => {
  const rows = `1,"\\"a\\\\"\n2,\\N\n3,${value}\n4,"d"\n`

  expect(await notesOf('id,note', rows, 'mysql-enclosed')).toEqual([
    '"a\\',
    null,
    ['a.csv', expect.stringMatching(reason)],
  ])
})

test.each([
  ['a backslash that escapes nothing', '2\tC:\\Users\n3\tc\n', /^line 4 .* --dialect plain/],
  ['an end within a value', '2\tb\\\n', /^line 4 has a backslash/],
  ['an endless value', `2\t${`${'x'.repeat(999)}\\\n`.repeat(1_100)}`, /^line 4 begins a row/],
])("a database's export ends at %s", async (_, rest, reason) => {
  expect(await read(`id\tnote\n1\ta\\\nb\n${rest}`, 'id', 'database')).toEqual([
    ['line 2', '1', { id: '1', note: 'a\nb' }],
    ['a.csv', expect.stringMatching(reason)],
  ])
})
