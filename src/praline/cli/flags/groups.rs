//! Lists the commands of `praline --help` under headings, of which clap knows only one.

use clap::Command;

/// The headings with their commands, the everyday ones first.
#[rustfmt::skip]
const GROUPS: &[(&str, &[&str])] = &[
    ("Run a cluster", &["init", "node", "gateway", "browser", "instances"]),
    ("Work with a chain", &["status", "baseline", "chain", "fork", "snapshot"]),
    ("Debug contracts", &["trace", "coverage", "gas", "publish"]),
    ("Operate a cluster", &["member", "token", "backup", "restore", "compact", "health"]),
    ("Other commands", &["verify", "replay", "import", "export", "keys", "completions"]),
];

/// Returns a parser whose help shows the groups in place of one long list.
pub(super) fn with_grouped_help(command: Command) -> Command {
    let mut lists = String::new();
    for (heading, names) in GROUPS {
        let members = names
            .iter()
            .filter_map(|name| command.find_subcommand(name));
        let mut group = Command::new("praline")
            .subcommands(
                members
                    .zip(0..)
                    .map(|(member, order)| member.clone().display_order(order)),
            )
            .subcommand_help_heading(heading)
            .disable_help_flag(true)
            .disable_help_subcommand(true)
            .max_term_width(100)
            .help_template("{all-args}");
        lists.push_str(&group.render_help().to_string());
        lists.push('\n');
    }
    command
        .mut_subcommands(|command| command.hide(true))
        .override_usage("praline [OPTIONS]\n       praline <COMMAND>")
        .help_template(format!(
            "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{lists}{{all-args}}{{after-help}}"
        ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_help_shows_each_visible_command_once() {
        let command = super::super::command();
        let help = with_grouped_help(command.clone()).render_help().to_string();
        let (lists, _) = help.split_once("\nOptions:").unwrap();
        for listed in command.get_subcommands() {
            let row = format!("\n  {} ", listed.get_name());
            let wanted = usize::from(!listed.is_hide_set());
            assert_eq!(lists.matches(&row).count(), wanted, "{row}: {lists}");
        }
    }
}
