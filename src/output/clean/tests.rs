use super::*;

#[test]
fn text_of_others_is_one_paragraph_without_control_characters() {
    for (text, expected) in [
        ("plain, ünïcode 🍫\tand tabs", "plain, ünïcode 🍫\tand tabs"),
        ("one\ntwo", "one\n    two"),
        ("\u{1b}]0;T\u{7}\u{1b}[2J", "\\u001b]0;T\\u0007\\u001b[2J"),
        ("\u{1b}[32mgreen", "\\u001b[32mgreen"),
        ("\u{9b}2J\r\u{7f}", "\\u009b2J\\u000d\\u007f"),
        ("\u{202e}desrever", "\\u202edesrever"),
    ] {
        assert_eq!(quoted(text), expected);
    }
}

#[test]
fn the_final_filter_keeps_colours_and_line_breaks() {
    for (text, expected) in [
        ("a\nb", "a\nb"),
        ("\u{1b}[32mgreen\u{1b}[0m", "\u{1b}[32mgreen\u{1b}[0m"),
        ("\u{1b}[1;38;5;4mblue", "\u{1b}[1;38;5;4mblue"),
        ("\u{1b}[1A\u{1b}[2K50%", "\u{1b}[1A\u{1b}[2K50%"),
        ("x\u{1b}[1A\u{1b}[2K", "x\\u001b[1A\\u001b[2K"),
        ("\u{1b}[", "\\u001b["),
        ("\u{1b}c", "\\u001bc"),
        ("{\"a\":\"\u{9b}2J\"}", "{\"a\":\"\\u009b2J\"}"),
    ] {
        assert_eq!(printable(text.to_owned()), expected);
    }
}
