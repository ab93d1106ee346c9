/** Query parameters by name, with their descriptions for the OpenAPI document. */
export type ParameterTexts = Readonly<Record<string, string>>;

/** Every route takes them. */
export const EVERYWHERE: ParameterTexts = {
  dc: "the name of this data centre: there is no other",
  ns: "default: there is no other namespace",
  partition: "default: there is no other partition",
  pretty: "indents the answer",
};

/** Of reads at a consistency level. Without any of them, the leader's state is the answer. */
export const CONSISTENCY: ParameterTexts = {
  stale: "the state of the asked server, also without a leader",
  max_stale: "as stale, if the server heard the leader within this time, such as 10s",
  consistent: "linearizable: the leader first asks a quorum",
};

/** Parameters of reads that can wait for a change. */
export const READ: ParameterTexts = {
  ...CONSISTENCY,
  index: "waits until the answer has another X-Consul-Index than this one",
  wait: "longest wait, 5m by default and 10m at most",
  cached: "allows an answer from a cache: all answers are as new as those",
};

export const FILTER: ParameterTexts = { filter: 'only rows that fit this expression, such as Service == "web"' };

/** Parameters of reads of nodes and checks. */
export const ROWS: ParameterTexts = {
  ...READ,
  ...FILTER,
  "node-meta": "only nodes with this NAME:VALUE; may be repeated",
};

/** Parameters of reads of instances. */
export const INSTANCES: ParameterTexts = {
  ...ROWS,
  tag: "only instances with this tag; may be repeated",
  peer: "another cluster: its services are always none",
};
