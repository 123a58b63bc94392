// A promise that is settled from outside. Node.js 20 has no Promise.withResolvers.

export class Deferred<Value> {
  resolve!: (value: Value) => void
  reject!: (error: unknown) => void
  readonly promise = new Promise<Value>((resolve, reject) => {
    this.resolve = resolve
    this.reject = reject
  })
}
