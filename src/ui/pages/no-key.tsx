import type { JSX } from "preact";
import { shellWord } from "../../base/shell-word.ts";
import { allowedSubprefix, mayDo, type Permissions } from "../api/permissions.ts";
import { Command } from "../components/copy.tsx";
import { EmptyState } from "../components/empty-state.tsx";
import { ImportButton } from "../components/import-export.tsx";
import { useDialog } from "../components/use-dialog.tsx";
import { to } from "../router.ts";

export function NoKey({ permissions }: { readonly permissions: Permissions | undefined }): JSX.Element {
  const dialog = useDialog();
  // Keys may exist under prefixes that the token cannot read.
  const [readable, writable] = [permissions?.may?.["read"]?.below?.[0], allowedSubprefix(permissions, "write")];
  return (
    <>
      <h1>Keys</h1>
      <EmptyState title={`No keys yet${readable === undefined ? "" : ` under ${readable}`}`}>
        <p>Slashes group keys by prefix: web/port is listed under web/.</p>
        {(mayDo(permissions, "write") || writable !== undefined) && (
          <>
            <div class="actions">
              <a class="button primary" href={to("new-key")}>
                New key
              </a>
              {writable === undefined && <ImportButton dialog={dialog} />}
            </div>
            {dialog.element}
            <Command text={`konsul kv put ${shellWord(`${writable ?? "web/"}port`)} 80`} />
          </>
        )}
      </EmptyState>
    </>
  );
}
