// Which Node.js, and which system, runs the nodes and the commands.

/**
 * Node.js 26.10 has no zlib.crc32c().
 * @param {string} version
 */
export function isNewEnough(version) {
  const [major = 0, minor = 0] = version.replace(/^v/, '').split('.').map(Number)
  return major > 26 || (major === 26 && minor >= 15)
}

export const TOO_OLD = `sekali needs Node.js 26.15 or later, and this is ${process.version}.`

/** Windows cannot fsync a directory, so neither a node's log nor a backup would be durable. */
export const IS_WINDOWS = process.platform === 'win32'

/** @param {string} what */
export function notOnWindows(what) {
  return `${what} needs Linux, macOS or WSL (https://learn.microsoft.com/windows/wsl/install), and this is Windows.`
}
