import { LINK_LIMITS } from "../fsm/index.ts";
import { certificatesIn } from "../pki/index.ts";

/**
 * The CAs by which others can verify a certificate chain, as PEM: all of the first bundle that has its issuer, since
 * that also has the next CA during a rotation. Empty: the system's CAs must do.
 */
export function authoritiesOf(chain: string, bundles: readonly string[]): string {
  const own = certificatesIn(chain);
  for (const bundle of [...bundles.map((pem) => certificatesIn(pem)), own.filter(isRoot)]) {
    const issuers = bundle.filter((ca) => own.some((one) => one.checkIssued(ca) && one.verify(ca.publicKey)));
    // The file may be a copy of all the system's CAs.
    if (issuers.length > 0) return (bundle.join("").length > LINK_LIMITS.caBytesMax ? issuers : bundle).join("");
  }
  return "";
}

/** Without duplicates, and in a fixed order, so that equal sets have equal texts. @throws Error for a damaged one */
export function mergedAuthorities(bundles: readonly string[]): string {
  return [...new Set(certificatesIn(bundles.join("\n")).map(String))].toSorted().join("");
}

export function subjectsOf(bundle: string): readonly string[] {
  const subjects = certificatesIn(bundle).map(({ subject = "" }: { readonly subject?: string }) =>
    subject.replaceAll("\n", ", ").replace(/^CN=/, ""),
  );
  return [...new Set(subjects)].toSorted();
}

function isRoot({ subject, issuer }: ReturnType<typeof certificatesIn>[number]): boolean {
  return subject === issuer;
}
