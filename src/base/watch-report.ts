/** The tag of the instances that `konsul watch --report-as` keeps. Their ID is the name of their host. */
export const WATCH_REPORT_TAG = "konsul-watch";
