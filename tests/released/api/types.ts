// Describes what TypeScript modules export as one schema. Assignability would not do for the comparison:
// it accepts the loss of an optional field, and refuses a new error code.

import path from 'node:path'
import ts from 'typescript'
import { type Call, type Field, objectOf, type Schema } from './schemas.ts'

/** The sources of `sekali-client`, `sekali` and `sekali/testing`. */
const ENTRIES = ['client/index.ts', 'cluster/testing.ts']

const OPTIONS: ts.CompilerOptions = {
  strict: true,
  allowJs: true,
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ES2024,
  lib: ['lib.esnext.d.ts', 'lib.dom.d.ts'],
  types: [],
}

const PRIMITIVES = {
  string: ts.TypeFlags.StringLike,
  number: ts.TypeFlags.NumberLike,
  bigint: ts.TypeFlags.BigIntLike,
  boolean: ts.TypeFlags.BooleanLike,
  null: ts.TypeFlags.Null,
  undefined: ts.TypeFlags.Undefined,
  never: ts.TypeFlags.Never,
}

export function schemaOfTypes(root: string, entries: readonly string[] = ENTRIES): Schema {
  const files = entries.map((entry) => path.join(root, entry))
  const program = ts.createProgram(files, OPTIONS)
  const reader = new TypeReader(program.getTypeChecker())
  const fields = files.flatMap((file) => reader.exportsOf(program.getSourceFile(file)!))
  return { ...objectOf(fields), $defs: reader.definitions }
}

class TypeReader {
  readonly definitions: Schema[] = []
  readonly #numbers = new Map<ts.Type, number>()
  readonly #checker: ts.TypeChecker

  constructor(checker: ts.TypeChecker) {
    this.#checker = checker
  }

  exportsOf(source: ts.SourceFile): Field[] {
    const checker = this.#checker
    const module = checker.getSymbolAtLocation(source)!
    const values = checker.getTypeOfSymbol(module)
    const fields: Field[] = []
    for (const exported of checker.getExportsOfModule(module)) {
      const { name, flags, declarations = [] } = exported
      const symbol = flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported
      if (values.getProperty(name) && !declarations.some(ts.isTypeOnlyExportDeclaration))
        fields.push([name, this.#reference(checker.getTypeOfSymbol(symbol))])
      // Only the functions that use a type tell whether programs send or get it.
      if (symbol.flags & ts.SymbolFlags.Type) {
        const type = this.#reference(checker.getDeclaredTypeOfSymbol(symbol))
        fields.push([`type ${name}`, { ...objectOf([['is', type]]), way: 'unknown' }])
      }
    }
    return fields
  }

  #reference(type: ts.Type): Schema {
    let number = this.#numbers.get(type)
    if (number === undefined) {
      number = this.#numbers.size
      this.#numbers.set(type, number)
      this.definitions[number] = this.#describe(type)
    }
    return { $ref: `#/$defs/${number}` }
  }

  #describe(type: ts.Type): Schema {
    if (type.isUnion()) return { anyOf: type.types.map((variant) => this.#reference(variant)) }
    if (type.isStringLiteral()) return { type: 'string', const: type.value }
    if (type.isNumberLiteral()) return { type: 'number', const: type.value }
    const parts = type.isIntersection() ? type.types : [type]
    for (const [name, flags] of Object.entries(PRIMITIVES))
      if (parts.some((part) => part.flags & flags)) return { type: name }
    if (type.flags & ts.TypeFlags.StructuredType) return this.#describeObject(type)
    const constraint = type.isTypeParameter() ? type.getConstraint() : undefined
    return constraint === undefined ? {} : this.#reference(constraint)
  }

  #describeObject(type: ts.Type): Schema {
    const checker = this.#checker
    if (checker.isArrayType(type) || checker.isTupleType(type))
      return { type: 'array', items: this.#reference(type.getNumberIndexType()!) }
    const { symbol } = type
    if (symbol?.flags & (ts.SymbolFlags.Interface | ts.SymbolFlags.Class) && isForeign(symbol)) {
      // The types that are inferred from a schema of zod are compared instead.
      if (type.getProperty('_zod')) return { type: 'schema' }
      const parameters = checker.getTypeArguments(type as ts.TypeReference)
      const fields = parameters.map((each, place): Field => [`<${place}>`, this.#reference(each)])
      return { ...objectOf(fields), type: symbol.name }
    }
    const fields = type
      .getProperties()
      .filter(isPublic)
      .map(
        (property): Field => [
          // The name of a symbol, such as Symbol.asyncDispose, ends with a number that varies.
          property.name.replace(/@\d+$/, ''),
          this.#reference(checker.getTypeOfSymbol(property)),
          !(property.flags & ts.SymbolFlags.Optional),
        ],
      )
    const signatures = [...type.getCallSignatures(), ...type.getConstructSignatures()]
    const others = type.getStringIndexType()
    return {
      ...objectOf(fields),
      calls: signatures.map((signature) => this.#callOf(signature)),
      ...(others && { additionalProperties: this.#reference(others) }),
      // A program can only pass on the instances that it has got.
      ...(symbol?.flags & ts.SymbolFlags.Class ? { way: 'out' } : {}),
    }
  }

  #callOf(signature: ts.Signature): Call {
    const parameters = signature.parameters.map((parameter, place): Field => {
      const declaration = parameter.valueDeclaration as ts.ParameterDeclaration
      const { questionToken, initializer, dotDotDotToken } = declaration
      const type = this.#reference(signature.getTypeParameterAtPosition(place))
      return [`parameter ${place + 1}`, type, !(questionToken ?? initializer ?? dotDotDotToken)]
    })
    return { takes: objectOf(parameters), gives: this.#reference(signature.getReturnType()) }
  }
}

function isForeign({ declarations = [] }: ts.Symbol): boolean {
  return declarations.some((each) => each.getSourceFile().fileName.includes('/node_modules/'))
}

function isPublic(property: ts.Symbol): boolean {
  const isInternal = property.getJsDocTags().some(({ name }) => name === 'internal')
  return !isInternal && !isForeign(property) && !property.name.startsWith('#')
}
