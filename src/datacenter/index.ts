export { Links, type LinksOptions } from "./links.ts";
export { authoritiesOf } from "./authorities.ts";
