import type { JSX } from "preact";

/** Groups digits with CSS spacing only, so that a copied number stays plain. */
export function GroupedNumber({ of: value }: { readonly of: number }): JSX.Element {
  const [first, ...groups] = String(value).split(/(?=(?:\d{3})+$)/);
  return (
    <>
      {first}
      {groups.map((group, position) => (
        <span key={position} class="group">
          {group}
        </span>
      ))}
    </>
  );
}
