# Prints why a pod may not be deleted past its PodDisruptionBudgets, starting with the name of one.
# `labels` has the pod's KEY=VALUE pairs, and `planned` has NAME|ALLOWED|SURPLUS for each PDB that the plan knows.
# A line is NAME|ALLOWED|HEALTHY|DESIRED|GENERATION|OBSERVED GENERATION|FIELDS OF THE SPEC, and then a column
# "KEY OPERATOR ,VALUE,VALUE," for each requirement of the selector.
function read_arguments(  items, n, part) {
  for (n = split(labels, items, " "); n; n--) { split(items[n], part, "="); label[part[1]] = part[2] }
  for (n = split(planned, items, " "); n; n--) {
    split(items[n], part, "|"); allowed[part[1]] = part[2]; surplus[part[1]] = part[3]
  }
}
# An empty selector covers every pod, and an absent one covers none.
function covers(  i, part, holds) {
  for (i = 8; i <= NF; i++) {
    split($i, part, " ")
    holds = (part[1] in label) && (part[2] !~ /In$/ || index(part[3], "," label[part[1]] ","))
    if (part[2] ~ /Not/ ? holds : !holds) return 0
  }
  return index($7, "selector")
}
function report(text) { print $1 " " text; exit }
NR == 1 { read_arguments() }
NF < 7 || !covers() { next }
!($1 in allowed) { report("now covers the pod") }
$6 + 0 < $5 + 0 { report("has changed, and its status is out of date") }
$2 + 0 < allowed[$1] + 0 || $3 - $4 < surplus[$1] + 0 {
  report("has less to spare than planned: " ($3 + 0) " healthy pods, " ($4 + 0) " required, " ($2 + 0) " disruptions allowed")
}
