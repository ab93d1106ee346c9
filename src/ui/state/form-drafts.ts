import { owned } from "./owned.ts";
import { showFailure } from "./result.ts";

export interface OpenForm {
  /** A JSON value. */
  readonly draft: unknown;
  /** What it edits, such as `policy web`. */
  readonly label: string;
  readonly isEdited: boolean;
}

export type OpenForms = Readonly<Record<string, OpenForm | undefined>>;

/** The open forms, by name. Like the drafts of keys, they survive a new login. */
export const formDrafts = owned<OpenForms>({});

export interface FormDraft<T> {
  /** The content of the form. Undefined: it is closed. */
  readonly draft: T | undefined;
  readonly isEdited: boolean;
  /** Opens the form for an object, unless it has unsaved edits of another one. */
  readonly open: (label: string, draft: T) => void;
  readonly edit: (draft: T) => void;
  readonly close: () => void;
}

export function formDraft<T>(name: string): FormDraft<T> {
  const { draft, label = name, isEdited = false } = formDrafts.value[name] ?? {};
  const set = (form: OpenForm | undefined): void => {
    formDrafts.value = { ...formDrafts.peek(), [name]: form };
  };
  return {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only the setters of the same name write it
    draft: draft as T | undefined,
    isEdited,
    open: (nextLabel, next) => {
      if (isEdited) showFailure(`The ${label} has unsaved edits. Save or cancel them first`);
      else set({ draft: next, label: nextLabel, isEdited: false });
    },
    edit: (next) => set({ draft: next, label, isEdited: true }),
    close: () => set(undefined),
  };
}

addEventListener("beforeunload", (event) => {
  if (Object.values(formDrafts.peek()).some((form) => form?.isEdited === true)) event.preventDefault();
});
