// Preloaded into an agent that runs from the source, it makes that agent a release with one more cluster version.
Bun.plugin({
  name: "next cluster version",
  setup(build) {
    build.onLoad({ filter: /base\/build-info\.ts$/ }, async ({ path }) => {
      const source = await Bun.file(path).text();
      return { contents: source.replace("CLUSTER_VERSION_MAX = ", "CLUSTER_VERSION_MAX = 1 + "), loader: "ts" };
    });
  },
});
