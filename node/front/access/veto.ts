// What is left of a client's rights at this node if the voters have other clients files.
//
// Each single question is put to the vote: a majority can take a right away, but never grant one. So
// while a file is rolled out, whatever both the old and the new file allow works at every node.

import type { Rights } from './client.ts'

/** `others`: the same client at other voters, or null where it is unknown. Null if it has no access. */
export function afterVeto(
  name: string,
  own: Rights,
  others: readonly (Rights | null)[],
  majority: number,
): Rights | null {
  const holds = (grants: (rights: Rights) => boolean): boolean =>
    grants(own) && others.filter((other) => other === null || !grants(other)).length < majority
  if (!holds(() => true)) return null
  const may: Rights['may'] = (right, asked) => holds((rights) => rights.may(right, asked))
  return {
    ...{ name, limits: own.limits, usage: own.usage, may },
    has: (right) => holds((rights) => rights.has(right)),
    maySend: (source) => holds((rights) => rights.maySend(source)),
    patternsOf: (right) => {
      const all = new Set([own, ...others].flatMap((rights) => rights?.patternsOf(right) ?? []))
      return [...all].filter((pattern) => may(right, pattern))
    },
  }
}
