const LINES_MIN = 90;
const FILES_MIN = 20;

/** Every server's state depends on the state machine, so its tests must run nearly all of its lines. */
export function coverageProblemsIn(report: string): readonly string[] {
  const files = report.split("\n").flatMap((line) => {
    const [file = "", , percent = "", uncovered = ""] = line.split("|").map((cell) => cell.trim());
    return /^src\/fsm\/(?!testing\/).+\.ts$/.test(file) ? [{ file, percent: Number(percent), uncovered }] : [];
  });
  if (files.length < FILES_MIN) return [`The coverage report has only ${files.length} files of src/fsm`];
  return files
    .filter(({ percent }) => !(percent > LINES_MIN))
    .map(
      ({ file, percent, uncovered }) =>
        `${file}: tests in src/fsm run ${percent} % of its lines, and must run more than ${LINES_MIN} %. Missing: ${uncovered}`,
    );
}
