// Tells local paths from places on other machines. To the file system, `s3://bucket` is the folder
// `bucket` in the folder `s3:`, so a write there succeeds and stays on this machine.
//
// As with scp and rsync, a path that begins with `./` or `/` is always local.

/** `s3://bucket`, `host:/path` and `[::1]:/path`. A single letter is a drive of Windows. */
const URL_OR_HOST = /^[^/\\]{2,}:\//
/** `user@host:path`. A digit after the colon is rather a time of day or a port in a file's name. */
const USER_AT_HOST = /^[\w.-]+@[\w.-]+:(?!\d)/
const NAME_AND_COLON = /^[\w.-]{2,}:(?!\d)/

/** Ends the sentence "… must be". */
export const LOCAL_PATH =
  'a path on this machine (write ./ before a local name that looks like a URL or HOST:PATH)'

export function looksRemote(path: string): boolean {
  return URL_OR_HOST.test(path) || USER_AT_HOST.test(path)
}

/** `nas:backups` is a remote of rclone or scp, but `events:old` is a plausible local name. */
export function mayBeRemote(path: string): boolean {
  return NAME_AND_COLON.test(path)
}
