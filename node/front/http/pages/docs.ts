// The page of GET /docs, which shows the API description. People can also try requests there.

import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import type { Handler } from 'hono'
import { SekaliError } from '../../../../client/errors.ts'
import { pageHeaders } from './html.ts'

const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ')

const FILES_AGE_SECONDS = 3_600

const PAGE = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>sekali: API</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="docs/swagger-ui.css">
<link rel="stylesheet" href="docs/page.css">
<script src="docs/swagger-ui-bundle.js" defer></script>
<script src="docs/start.js" defer></script>
</head>
<body>
<div id="swagger-ui"></div>
<noscript><p>This page needs JavaScript. Without it, read <a href="openapi.json">openapi.json</a> and the <a href="problems">list of errors</a>.</p></noscript>
</body>
</html>
`

const START = `const dark = matchMedia('(prefers-color-scheme: dark)')
const paint = () => document.documentElement.classList.toggle('dark-mode', dark.matches)
dark.addEventListener('change', paint)
paint()
// The document names / as its server, but a proxy may serve the node under a path.
const root = location.origin + location.pathname.slice(0, -'/docs'.length)
const requestInterceptor = (request) =>
  request.loadSpec ? request : Object.assign(request, { url: request.url.replace(location.origin, () => root) })
SwaggerUIBundle({ url: root + '/openapi.json', requestInterceptor, dom_id: '#swagger-ui', deepLinking: true, validatorUrl: null })
`

const STYLE = `body { margin: 0; background: #fafafa }
.dark-mode body { background: #1c2022 }
`

type File = readonly [mediaType: string, read: () => Promise<string | Uint8Array<ArrayBuffer>>]

const SCRIPT = 'text/javascript; charset=utf-8'
const CSS = 'text/css; charset=utf-8'

const FILES: ReadonlyMap<string, File> = new Map<string, File>([
  ['start.js', [SCRIPT, async () => START]],
  ['page.css', [CSS, async () => STYLE]],
  ['swagger-ui-bundle.js', [SCRIPT, () => packageFile('swagger-ui-bundle.js')]],
  ['swagger-ui.css', [CSS, () => packageFile('swagger-ui.css')]],
])

export const docsPage: Handler = (c) => c.body(PAGE, 200, pageHeaders(POLICY))

export const docsFile: Handler = async (c) => {
  const file = FILES.get(c.req.param('file') ?? '')
  if (file === undefined) throw new SekaliError('not_found', 'the page has no such file')
  const [mediaType, read] = file
  return c.body(await read(), 200, {
    'content-type': mediaType,
    'cache-control': `public, max-age=${FILES_AGE_SECONDS}`,
    'x-content-type-options': 'nosniff',
  })
}

/** Only the npm package of sekali has this folder. The one of Swagger UI reports its installations. */
const COPIES = new URL('./swagger-ui/', import.meta.url)

function packageFile(name: string): Promise<Uint8Array<ArrayBuffer>> {
  const isCopied = existsSync(COPIES)
  return readFile(new URL(isCopied ? name : import.meta.resolve(`swagger-ui-dist/${name}`), COPIES))
}
