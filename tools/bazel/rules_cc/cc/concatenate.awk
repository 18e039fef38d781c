# Prints the sources in its arguments as one compilation unit. Errors, log lines
# and debuggers name the original files.
#
# With separate_tests=1, it puts the unnamed namespace of each _test.cc into a
# namespace of that file, so that different tests can use the same names. Code
# outside of the unnamed namespace then cannot use its content.
FNR == 1 {
  print "#line 1 \"" FILENAME "\""
  is_separate = separate_tests && FILENAME ~ /_test\.cc$/
  name = FILENAME
  gsub(/[^a-z0-9]/, "_", name)
}
is_separate && $0 == "namespace {" { $0 = "namespace " name " { " $0 }
is_separate && $0 == "}  // namespace" { $0 = "}" $0 }
{ print }
