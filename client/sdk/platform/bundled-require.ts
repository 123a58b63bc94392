// Lets undici load in an ESM bundle of esbuild. There, each `require` of a CommonJS package becomes a
// stub that throws unless a global `require` exists. Anywhere else, this file changes nothing.

try {
  if (typeof require === 'function') require('node:buffer')
} catch {
  Object.assign(globalThis, { require: builtIn })
}

function builtIn(name: string): object {
  const found = process.getBuiltinModule(name)
  if (found === undefined) throw new Error(`Dynamic require of "${name}" is not supported`)
  return found
}

export {}
