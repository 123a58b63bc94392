// Which Node.js, and which system, runs the nodes and the commands. The client library needs less.

/**
 * The first version of Node.js that runs TypeScript without an option and has everything we use.
 */
const NODE_VERSION_MIN = [22, 19]

/** @param {string} version */
export function isNewEnough(version) {
  const [major, minor] = version.replace(/^v/, '').split('.').map(Number)
  const [majorMin, minorMin] = NODE_VERSION_MIN
  return major > majorMin || (major === majorMin && minor >= minorMin)
}

export const TOO_OLD = `sekali needs Node.js ${NODE_VERSION_MIN.join('.')} or later, and this is ${process.version}.`

/** Windows cannot fsync a directory, so neither a node's log nor a backup would be durable. */
export const IS_WINDOWS = process.platform === 'win32'

/** @param {string} what */
export function notOnWindows(what) {
  return `${what} needs Linux, macOS or WSL (https://learn.microsoft.com/windows/wsl/install), and this is Windows.`
}
