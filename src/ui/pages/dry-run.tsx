import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { dryRunLogin, type AuthMethod, type DryRunResult } from "../api/auth-methods.ts";
import { errorMessage } from "../api/request.ts";
import { CodeField } from "../components/form-fields.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { useBindingRules } from "../state/access.ts";
import { describeGrants } from "../text/grants.ts";
import { parseJsonObject } from "../text/json-object.ts";
import { Selector } from "./binding-rules.tsx";

type Outcome = DryRunResult | "busy" | Error;

/** Shows what a login would get, and why. Its input is no draft: a JWT must not reach the browser's storage. */
export function DryRun({ method }: { readonly method: AuthMethod }): JSX.Element {
  const [input, setInput] = useState("");
  const rules = useBindingRules().data?.filter((rule) => rule.auth_method === method.name) ?? [];
  // An answer holds only for the input, the method and the rules that were tested.
  const question = [input, ...[method, ...rules].map((one) => one.modify_index)].join(" ");
  const [answer, setAnswer] = useState<{ readonly question: string; readonly outcome: Outcome } | undefined>();
  const outcome = answer?.question === question ? answer.outcome : undefined;
  const setOutcome = (next: Outcome): void => setAnswer({ question, outcome: next });
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (outcome === "busy") return;
    setOutcome("busy");
    const text = input.trim();
    try {
      const given = isClaims(text) ? { claims: parseJsonObject(text, "The claims") } : { bearer_token: text };
      setOutcome(await dryRunLogin(method.name, given));
    } catch (cause) {
      setOutcome(new Error(errorMessage(cause)));
    }
  };
  return (
    <section>
      <header>
        <h2>Dry run</h2>
        <span class="muted">Creates no token</span>
      </header>
      <form onSubmit={(event) => void submit(event)}>
        <CodeField
          label="A JWT, or claims as JSON"
          placeholder='{"sub": "1234", "groups": ["platform"]}'
          isRequired
          value={input}
          onChange={setInput}
        />
        <div class="bar">
          <button>Test login</button>
        </div>
      </form>
      <div role="status">
        {outcome === "busy" ? (
          <p class="answer muted">Testing…</p>
        ) : outcome instanceof Error ? (
          <p class="answer red">{outcome.message}.</p>
        ) : (
          outcome !== undefined && <Result result={outcome} isVerified={!isClaims(input)} />
        )}
      </div>
    </section>
  );
}

function isClaims(input: string): boolean {
  return input.trim().startsWith("{");
}

function Result({ result, isVerified }: { readonly result: DryRunResult; readonly isVerified: boolean }): JSX.Element {
  const { allowed, problem, subject, grants, rules, fields, claims } = result;
  return (
    <>
      {allowed ? (
        <p class="answer">
          The login would succeed{(subject ?? "") !== "" && ` as ${subject}`}, with <b>{describeGrants(grants)}</b>.
        </p>
      ) : (
        <p class="answer with-icon">
          <StatusIcon of="critical" />
          <b>The login would be denied.</b> {problem !== null && `${problem}.`}
        </p>
      )}
      {!isVerified && (
        <p>These claims were taken as verified. Paste a JWT to check its signature, issuer, audience and expiry too.</p>
      )}
      {rules.length > 0 && <RuleResults rules={rules} />}
      <div class="token-preview">
        <div>
          <h3>What selectors see</h3>
          <pre class="output">{JSON.stringify(fields, undefined, 2)}</pre>
        </div>
        <div>
          <h3>Claims</h3>
          <pre class="output">{JSON.stringify(claims, undefined, 2)}</pre>
        </div>
      </div>
    </>
  );
}

function RuleResults({ rules }: Pick<DryRunResult, "rules">): JSX.Element {
  return (
    <table>
      <thead>
        <tr>
          <th>Selector</th>
          <th>Result</th>
        </tr>
      </thead>
      <tbody>
        {rules.map(({ id, selector, bind_type: type, matches, binding, problem }) => (
          <tr key={id}>
            <td>
              <Selector text={selector} />
            </td>
            <td>
              {matches ? <b>Matches</b> : <span class="muted">Does not match</span>}
              {binding !== null && `: ${type} ${binding}`}
              {problem !== null && <span class="block red">{problem}</span>}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
