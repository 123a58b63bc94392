// Which Node.js, and which system, runs the nodes and the commands.

/** @param {string} version */
export function isNewEnough(version) {
  return Number.parseInt(version.replace(/^v/, ''), 10) >= 26
}

export const TOO_OLD = `sekali needs Node.js 26 or later, and this is ${process.version}.`

/** Windows cannot fsync a directory, so neither a node's log nor a backup would be durable. */
export const IS_WINDOWS = process.platform === 'win32'

/** @param {string} what */
export function notOnWindows(what) {
  return `${what} needs Linux, macOS or WSL (https://learn.microsoft.com/windows/wsl/install), and this is Windows.`
}
