// What the name of a log file says: whether it is a rotated one, and of which log or pod.

import type { Origin } from '../lines/payload.ts'

const PACKING = /\.(?:gz|zst|xz|bz2|zip)$/
/** `app.log.1`, `app.log-20260304`, `app.log.2026-03-04_10`. */
const SUFFIX = /(?<=.)[._-]\d[\dT:._-]{0,40}$/
/** `app.1.log`, `app-2026-03-04T10-00-00.000.log`. But `worker-2.log` is no rotated file. */
const INFIX = /(?<=.)[._-]\d[\dT:._-]{0,40}(?=\.[a-z]{1,8}$)/

export const unpackedName = (name: string): string => name.replace(PACKING, '')

/** `app.log` for `app.log.2.gz`. */
export const logName = (name: string): string => unpackedName(name).replace(SUFFIX, '')

/** Files of one directory with the same family may be copies of each other. */
export const familyOf = (name: string): string =>
  logName(name)
    .replace(/(?<=.)\.(?:old|bak)$/, '')
    .replace(INFIX, '')

/** The same for all files that one rule of rotation has named. */
export const patternOf = (name: string): string => unpackedName(name).replaceAll(/\d+/g, '0')

const NAME = '[a-z0-9.-]{1,253}'
const OF_POD = new RegExp(
  `/log/pods/(?<namespace>${NAME})_(?<pod>${NAME})_[^/]{1,64}/(?<container>[a-z0-9-]{1,63})/[^/]{1,64}$`,
)
const OF_CONTAINER = new RegExp(
  String.raw`/log/containers/(?<pod>${NAME})_(?<namespace>${NAME})_(?<container>[a-z0-9-]{1,63})-[0-9a-f]{12,64}\.log$`,
)

/** `file`: an absolute path. */
export const originOf = (file: string): Origin => ({
  file,
  ...(OF_POD.exec(file) ?? OF_CONTAINER.exec(file))?.groups,
})
