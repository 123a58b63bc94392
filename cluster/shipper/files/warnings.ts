// What the user is told where the promise may not hold. Each text follows the path of a file.

export const WARNINGS = {
  foreign:
    'is not published. If it is a rotated file, add a path or a glob that matches it. Otherwise, leave it out with --exclude',
  edited: 'was edited or replaced. If it still contains old lines, they may be stored again',
  rewritten:
    'was modified since it was last read, but has the same lines. They count as duplicates. If the file was emptied and these are new lines, run the command again with --emptied',
  maybeCopy:
    'begins with the same lines as its log, and may be a copy of it or a new file. Those first lines count as duplicates, and the others are sent',
  maybeNew:
    'begins with the same lines as another log, and may be a copy of it or a new file. It is sent, so if it is a copy, those lines are stored twice',
  oldCopy:
    'looks like a copy of a file that was rotated before the first start, and is not published. To send it, add a path or a glob that matches it',
  unremembered:
    'looks rotated, and is older than the first run with this path and state directory. It is sent now. If an earlier run with another state directory has sent it too, its lines are stored twice',
  lacking:
    'is read from its beginning, because the cluster lacks its last line, as after a restore. Lines whose ids have expired are stored again',
  unverified:
    'was sent before, at least in part, and is not sent again, although this cluster may not have its lines. To send them, give its path to `ship --once`',
  resumed:
    'is resumed at its checkpoint, although the cluster has none of its earlier lines. They have probably expired. To store them again, send the file with a --file-id of your choice',
  expired:
    'is read from its beginning, because an older release saved no checkpoint for it. Lines whose ids have expired are stored again',
  unread:
    'was rotated or deleted before it could be read. Its lines are published only if one of the given paths matches the rotated file',
  halfLine: 'ends in a line without a newline, which is not published yet',
}

/** One note for all such files. */
export const OF_HISTORY =
  "files that were rotated before the first start of this command are not published; to add them, name them, as in 'app.log.*'"

export function missed(fileId: string): string {
  const word = /^[\w@.-]+$/.test(fileId) ? fileId : `'${fileId.replaceAll("'", `'\\''`)}'`
  return `was emptied, moved or deleted, and no rotated copy was found in its folder. Its last lines may be missing. If you have a copy, send it in a single run with --file-id ${word}`
}
