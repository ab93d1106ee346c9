import { isObject } from "../base/index.ts";
import { problemOfName, refusal, siteIn, type Site } from "./site.ts";

export interface Invitation {
  readonly from: Site;
  /** The invited name. */
  readonly to: string;
  readonly secret: string;
}

const PREFIX = "konsul-invitation-";
const VERSION = "1";

/** One line that no shell or editor takes for syntax. */
export function invitationText(invitation: Invitation): string {
  const content = Buffer.from(JSON.stringify(invitation)).toString("base64url");
  return `${PREFIX}${VERSION}.${content}.${checksumOf(content)}`;
}

/** Ignores what editors, shells and mail add: line breaks, quotes, a BOM. @throws ApiError */
export function readInvitation(text: string): Invitation {
  const [, found] = text.replaceAll(/[^\w.-]/g, "").split(PREFIX);
  if (found === undefined)
    throw refusal(`This is no invitation, which begins with ${PREFIX}. konsul datacenter invite prints one`);
  const [version = "", content = "", rest = ""] = found.split(".");
  if (/^\d+$/.test(version) && version !== VERSION)
    throw refusal("The invitation is of a later release: upgrade this cluster, or invite from this side");
  const invitation = rest.startsWith(checksumOf(content)) ? parsed(content) : undefined;
  if (invitation === undefined) throw refusal("The invitation is truncated or damaged: copy all of it again");
  return invitation;
}

function parsed(content: string): Invitation | undefined {
  try {
    const value: unknown = JSON.parse(Buffer.from(content, "base64url").toString());
    if (!isObject(value)) return undefined;
    const [from, { to, secret }] = [siteIn(value["from"]), value];
    const isValid = typeof to === "string" && problemOfName(to) === undefined && typeof secret === "string";
    return from !== undefined && isValid ? { from, to, secret } : undefined;
  } catch {
    return undefined;
  }
}

function checksumOf(content: string): string {
  return Bun.SHA256.hash(content, "hex").slice(0, 8);
}
