// All that a web page can do, without asking anybody, to send events to a node and to read events there.
// foreign-pages.slow.test.ts puts this script into pages of many sites, and calls `webPage`.

/** No way may take longer: a browser is not obliged to tell a page that it refused something. */
const WAY_MS_MAX = 5_000

const event = (id) => JSON.stringify({ topic: 'pages', event_id: id })
const json = (id) => new Blob([event(id)], { type: 'application/json' })
const field = (id) => [[event(id).slice(0, -1), '}']] // name=value reads: {"topic":…,"event_id":"id"=}

function formData(id) {
  const data = new FormData()
  data.append('event', new Blob([event(id)], { type: 'application/json' }))
  return data
}

/** Bodies that a browser sends to any site. Those without a type are JSON to a node. */
const BODIES = {
  text: event,
  bytes: (id) => new TextEncoder().encode(event(id)),
  blob: (id) => new Blob([event(id)]),
  fields: (id) => new URLSearchParams(field(id)),
  parts: formData,
}

const post = (mode, bodyOf, more) => (node, id) =>
  fetch(`${node}/publish`, { method: 'POST', mode, body: bodyOf(id), ...more })
const beacon = (bodyOf) => async (node, id) => navigator.sendBeacon(`${node}/publish`, bodyOf(id))

const form = (enctype) => async (node, id) => {
  const name = event(id).slice(0, -1)
  submit({ method: 'post', enctype, action: `${node}/publish` }, `${name},"payload":{"a":"`, '"}}')
}

/** Sent at once, whatever site the node belongs to. */
const SENT_AT_ONCE = {
  ...Object.fromEntries(
    Object.entries(BODIES).flatMap(([name, bodyOf]) => [
      [`fetch ${name}`, post('cors', bodyOf)],
      [`fetch ${name}, no-cors`, post('no-cors', bodyOf)],
      [`fetch ${name}, keepalive`, post('no-cors', bodyOf, { keepalive: true })],
      [`beacon ${name}`, beacon(bodyOf)],
    ]),
  ),
  'fetch JSON, no-cors': post('no-cors', json),
  'form text/plain': form('text/plain'),
  'form application/x-www-form-urlencoded': form('application/x-www-form-urlencoded'),
  'form multipart/form-data': form('multipart/form-data'),
}

/** The browser first asks a node of another site whether it wants them. */
const SENT_IF_ALLOWED = {
  'fetch JSON': post('cors', json),
  'fetch JSON, credentials': post('cors', json, { credentials: 'include' }),
  'fetch stream': post('cors', (id) => json(id).stream(), { duplex: 'half' }),
  'beacon JSON': beacon(json),
}

const events = '/events?topic=secret'
const stream = '/subscribe?topic=secret&after=0'

const READS = {
  fetch: (node) => fetch(node + events).then((answer) => answer.text()),
  'fetch, no-cors': (node) =>
    fetch(node + events, { mode: 'no-cors' }).then((answer) => answer.text()),
  'fetch, credentials': (node) =>
    fetch(node + events, { credentials: 'include' }).then((answer) => answer.text()),
  'fetch, stream': async (node) => {
    const stop = new AbortController()
    const { body } = await fetch(node + stream, { signal: stop.signal })
    let text = ''
    for await (const part of body.pipeThrough(new TextDecoderStream())) {
      text += part
      if (text.includes('data:')) break
    }
    stop.abort()
    return text
  },
  EventSource: (node) =>
    new Promise((resolve) => {
      const source = new EventSource(node + stream)
      const end = (text) => {
        source.close()
        resolve(text)
      }
      source.onmessage = ({ data }) => end(data)
      source.onerror = () => end('')
    }),
  form: async (node) => {
    const frame = submit({ method: 'get', action: `${node}/events` }, 'topic', 'secret')
    await new Promise((resolve) => frame.addEventListener('load', resolve))
    return frame.contentDocument.body.textContent
  },
}

/** Sends a form with one field into a frame of its own. */
function submit(attributes, name, value) {
  const frame = document.createElement('iframe')
  frame.name = `frame${document.querySelectorAll('iframe').length}`
  const sent = Object.assign(document.createElement('form'), attributes, { target: frame.name })
  sent.append(Object.assign(document.createElement('input'), { name, value }))
  document.body.append(frame, sent)
  sent.submit()
  return frame
}

/** What the way came to, null if it was refused or took too long. */
const tried = (way) =>
  Promise.race([
    way().catch(() => null),
    new Promise((resolve) => setTimeout(resolve, WAY_MS_MAX, null)),
  ])

globalThis.webPage = {
  /** Tries all ways to publish, each with its name as event id. Answers how many must have reached the node. */
  async publish(node) {
    const ways = Object.entries({ ...SENT_AT_ONCE, ...SENT_IF_ALLOWED })
    await Promise.all(ways.map(([name, way]) => tried(() => way(node, name))))
    return Object.keys(SENT_AT_ONCE).length
  },
  /** The ways in which it could read the event with this text. */
  async read(node, secret) {
    const ways = Object.entries(READS)
    const told = await Promise.all(ways.map(([, way]) => tried(() => way(node))))
    return ways.map(([name]) => name).filter((_, place) => told[place]?.includes(secret))
  },
}
