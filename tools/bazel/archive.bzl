"""A C++ library with all its dependencies, for use without Bazel.

The output is a folder with `library.a`, the headers in `include`, and the
linker options for Debian's libraries in `link_flags`. The library consists of
the objects that programs link, so nothing is compiled a second time.
"""

def _include_path(header):
    """Returns the path in #include lines, or None if there is none."""
    if header.is_source:
        return header.short_path

    # Generated messages are included through _virtual_includes/TARGET/.
    _, found, rest = header.short_path.partition("/_virtual_includes/")
    return rest.partition("/")[2] if found else None

def _cc_archive_impl(ctx):
    library = ctx.attr.library[CcInfo]
    folder = ctx.actions.declare_directory(ctx.label.name)
    inputs = []
    commands = ["set -e"]
    for header in library.compilation_context.headers.to_list():
        path = _include_path(header)
        if path:
            inputs.append(header)
            commands.append("install -D -m 644 %s %s/include/%s" % (header.path, folder.path, path))

    script = ["create %s/library.a" % folder.path]
    flags = []
    for linker_input in library.linking_context.linker_inputs.to_list():
        flags.extend(linker_input.user_link_flags)
        for each in linker_input.libraries:
            archive = each.static_library or each.pic_static_library
            inputs.append(archive)
            script.append("addlib " + archive.path)
    commands += ["ar -DM << END"] + script + ["save", "end", "END"]
    commands.append("echo '%s' > %s/link_flags" % (" ".join(depset(flags).to_list()), folder.path))

    ctx.actions.run_shell(
        command = "\n".join(commands),
        inputs = inputs,
        outputs = [folder],
        mnemonic = "MergeArchives",
        use_default_shell_env = True,
    )
    return [DefaultInfo(files = depset([folder]))]

cc_archive = rule(
    implementation = _cc_archive_impl,
    attrs = {"library": attr.label(mandatory = True, providers = [CcInfo])},
)
