// Keeps undici from using HTTP/2. There, all requests share one connection, and a timeout does not
// close it. If a NAT or a load balancer drops that connection, every retry fails for a minute or two.

/** An option of undici, both for a pool and for one request to an agent. */
export const HTTP_1 = { allowH2: false }

interface Dispatcher {
  readonly isMockActive?: boolean
  dispatch(options: object, handler: object): boolean
}

/** undici keeps one for each version of its interface for handlers. */
const globalDispatcher = (version: 1 | 2): Dispatcher | undefined =>
  Reflect.get(globalThis, Symbol.for(`undici.globalDispatcher.${version}`))

/** The global fetch(), with the proxy and the certificates of the global dispatcher. */
export function fetchOverHttp1(url: string, request: RequestInit): Promise<Response> {
  // Node.js creates its dispatcher on the first use of a class of fetch(). Other runtimes have none.
  void new Headers()
  const current = globalDispatcher(2)
  if (current === undefined) return fetch(url, request)
  const dispatcher: Dispatcher = {
    isMockActive: current.isMockActive ?? false,
    dispatch(options, handler) {
      // A program may have replaced fetch() by that of undici 7, which has the older handlers.
      const fitting = 'onRequestStart' in handler ? current : (globalDispatcher(1) ?? current)
      return fitting.dispatch({ ...options, ...HTTP_1 }, handler)
    },
  }
  return fetch(url, { ...request, dispatcher } as RequestInit)
}
