// The short names of OpenTelemetry's severity numbers: 9 is INFO, 10 is INFO2.

/** By number. 0 is unspecified. */
export const SEVERITY_NAMES: readonly string[] = [
  '',
  ...['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL'].flatMap((name) =>
    ['', '2', '3', '4'].map((step) => name + step),
  ),
]
