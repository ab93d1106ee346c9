/** The accessors of link tokens begin with this, and no others. It is arbitrary, so that no user has chosen it. */
export const LINK_ACCESSOR_PREFIX = "00000000-11c7-4d5a-b3e9-";

export function isLinkAccessor(accessor: string | undefined): boolean {
  return accessor?.startsWith(LINK_ACCESSOR_PREFIX) === true;
}
