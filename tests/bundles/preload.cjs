// Lets a command or a node of this clone load its bundle instead of its source. build.ts copies this file
// beside the bundles. Every Node.js that a test starts loads it, so it leaves all other programs alone.

const { registerHooks } = require('node:module')
const { pathToFileURL } = require('node:url')
const { bundles, launcher } = require('./programs.json')

const urlOf = (file) => pathToFileURL(file).href
const program = process.argv[1]

if (Object.hasOwn(bundles, program) || program === launcher) {
  const urls = new Map(Object.entries(bundles).map((files) => files.map(urlOf)))
  const hooks = registerHooks({
    resolve(specifier, context, nextResolve) {
      const resolved = nextResolve(specifier, context)
      if (!urls.has(resolved.url)) return resolved
      hooks.deregister()
      return { url: urls.get(resolved.url), format: 'module' }
    },
  })
}
