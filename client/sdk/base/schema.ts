// The part of Standard Schema (https://standardschema.dev) that the client uses. zod, Valibot and
// ArkType implement it, among others.

export interface PayloadSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly validate: (value: unknown) => Verdict<Output> | Promise<Verdict<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

export type Verdict<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly Issue[] }

export interface Issue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

/** A stored payload does not fit the schema of its topic. */
export class PayloadError extends Error {
  override readonly name = 'PayloadError'
  readonly issues: readonly Issue[]
  /** Of the event. A follower skips it by resuming after this. */
  readonly position: number

  constructor(issues: readonly Issue[], position: number) {
    super(issueText(issues[0]))
    this.issues = issues
    this.position = position
  }
}

export function pathOf(issue: Issue | undefined): string[] {
  return Array.from(issue?.path ?? [], (step) => String(typeof step === 'object' ? step.key : step))
}

export function issueText(issue: Issue | undefined): string {
  const text = issue?.message ?? 'is invalid'
  const path = pathOf(issue).join('.')
  return path === '' ? text : `${path}: ${text}`
}
