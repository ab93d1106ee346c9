// The compiler accepts an undeclared field unless it stands directly in an object literal. Responses are also built by
// helpers and spreads, where a misspelt optional field would pass.

/** `unknown` if `Given` has no field that `Declared` lacks, at any depth. Otherwise a type that names those fields. */
export type Exactly<Given, Declared> = [Undeclared<Given, Declared>] extends [never]
  ? unknown
  : { readonly undeclaredFields: Undeclared<Given, Declared> };

type Undeclared<Given, Declared> = unknown extends Declared
  ? never
  : Given extends string | number | boolean | null | undefined
    ? never
    : Given extends readonly (infer Item)[]
      ? Undeclared<Item, ItemOf<Declared>>
      : UndeclaredFields<Given, FormsOf<Given, Declared>>;

/** A field that is always undefined is not sent. */
type UndeclaredFields<Given, Declared> = {
  [Name in keyof Given]-?: Name extends NamesOf<Declared>
    ? Undeclared<Given[Name], FieldOf<Declared, Name>>
    : Given[Name] extends undefined
      ? never
      : Name;
}[keyof Given];

/** The members of the union `Declared` that `Given` fits. */
type FormsOf<Given, Declared> = Declared extends unknown ? (Given extends Declared ? Declared : never) : never;

type ItemOf<List> = List extends readonly (infer Item)[] ? Item : never;

type NamesOf<Forms> = Forms extends unknown ? keyof Forms : never;

type FieldOf<Forms, Name> = Forms extends unknown ? Forms[Name & keyof Forms] : never;
