// How numbers are written for people. All commands do it in the same way.

/** 1234567 → 1,234,567 */
export function grouped(value: number): string {
  return String(Math.round(value)).replace(/\B(?=(\d{3}){1,6}$)/g, ',')
}

/** 0.4 → 0.4 ms, 12.34 → 12.3 ms, 1234 → 1,234 ms */
export function milliseconds(value: number): string {
  return value < 100 ? `${value.toFixed(1)} ms` : `${grouped(value)} ms`
}

/** 12.345 → 12.3 s, 200 → 3 min 20 s */
export function seconds(value: number): string {
  if (value < 60) return `${value.toFixed(1)} s`
  const whole = Math.round(value)
  return `${Math.floor(whole / 60)} min ${whole % 60} s`
}

/** `part` of `whole` in percent. It is 0 if `whole` is 0. */
export function percent(part: number, whole: number): string {
  return `${whole === 0 ? '0.0' : ((100 * part) / whole).toFixed(1)} %`
}

/** Columns are as wide as their content. The first is aligned left, the others right. */
export function table(rows: readonly (readonly string[])[]): string {
  const widths: number[] = []
  for (const row of rows) {
    for (const [column, cell] of row.entries()) {
      widths[column] = Math.max(widths[column] ?? 0, cell.length)
    }
  }
  const lines = rows.map((row) =>
    row
      .map((cell, column) =>
        column === 0 ? cell.padEnd(widths[column]!) : cell.padStart(widths[column]!),
      )
      .join('  ')
      .trimEnd(),
  )
  return `${lines.join('\n')}\n`
}
