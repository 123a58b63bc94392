// Which Node.js, and which system, runs the nodes and the commands. The client library needs less.

/**
 * These run TypeScript without an option and have everything we use. Node.js 23 lacks parts of it.
 * @param {string} version
 */
export function isNewEnough(version) {
  const [major, minor] = version.replace(/^v/, '').split('.').map(Number)
  return major >= 24 || (major === 22 && minor >= 19)
}

export const TOO_OLD = `sekali needs Node.js 22.19 or later, but not 23, and this is ${process.version}.`

/** Windows cannot fsync a directory, so neither a node's log nor a backup would be durable. */
export const IS_WINDOWS = process.platform === 'win32'

/** @param {string} what */
export function notOnWindows(what) {
  return `${what} needs Linux, macOS or WSL (https://learn.microsoft.com/windows/wsl/install), and this is Windows.`
}
