/** The accessors of link tokens begin with this, and no others. */
export const LINK_ACCESSOR_PREFIX = "00000000-0000-0000-0001-";

export function isLinkAccessor(accessor: string | undefined): boolean {
  return accessor?.startsWith(LINK_ACCESSOR_PREFIX) === true;
}
