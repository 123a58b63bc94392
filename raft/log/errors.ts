// The data directory does not fit the configuration or this version of the program. When one of
// these errors is thrown, nothing on the disk has been changed yet. So the operator can correct the
// mistake and start again.

export class ForeignDirectoryError extends Error {
  override name = 'ForeignDirectoryError'
}

export class NewerFormatError extends Error {
  override name = 'NewerFormatError'
}
