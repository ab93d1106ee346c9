import type { ComponentChildren, JSX } from "preact";
import { useId } from "preact/hooks";

export interface FieldOptions {
  readonly label: string;
  readonly value: string;
  readonly onChange: (value: string) => void;
  readonly placeholder?: string;
  readonly isRequired?: boolean;
  readonly isCode?: boolean;
}

/** The fields of a dialog, side by side as far as they fit. */
export function FieldRow({ children }: { readonly children: ComponentChildren }): JSX.Element {
  return <div class="field-row">{children}</div>;
}

export function TextField(options: FieldOptions): JSX.Element {
  const { label, value, onChange, placeholder, isRequired = false, isCode = false } = options;
  const id = useId();
  return (
    <span>
      <label for={id}>{label}</label>
      <input
        id={id}
        class={isCode ? "code" : ""}
        required={isRequired}
        placeholder={placeholder}
        spellcheck={false}
        autocomplete="off"
        autocapitalize="off"
        value={value}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
    </span>
  );
}

/** A required choice. The current value is always among the options, so that saving a form does not change it. */
export function ChoiceField<Value extends string>(options: {
  readonly label: string;
  readonly value: Value;
  readonly of: readonly Value[];
  readonly textOf?: (value: Value) => string;
  readonly onChange: (value: Value) => void;
}): JSX.Element {
  const { label, value, of, textOf = String, onChange } = options;
  const id = useId();
  const values = of.includes(value) ? of : [value, ...of];
  return (
    <span>
      <label for={id}>{label}</label>
      <select
        id={id}
        required
        value={value}
        onChange={(event) => onChange(values[event.currentTarget.selectedIndex] ?? value)}
      >
        {values.map((one) => (
          <option key={one} value={one}>
            {one === "" ? "Choose one" : textOf(one)}
          </option>
        ))}
      </select>
    </span>
  );
}

/** Text of several lines, in a row of its own. It grows with the text. */
export function CodeField({ label, value, onChange, placeholder, isRequired = false }: FieldOptions): JSX.Element {
  const id = useId();
  return (
    <FieldRow>
      <span class="whole">
        <label for={id}>{label}</label>
        <textarea
          id={id}
          class="code"
          required={isRequired}
          placeholder={placeholder}
          spellcheck={false}
          rows={Math.min(24, Math.max(3, value.split("\n").length + 1))}
          value={value}
          onInput={(event) => onChange(event.currentTarget.value)}
        />
      </span>
    </FieldRow>
  );
}
