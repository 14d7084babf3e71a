using System.Text;
using System.Text.RegularExpressions;

namespace AkkaKv.Cli;

/// <summary>Builds a key from text and fields, as in <c>orders/{customer}/{id}</c>. A doubled brace stands for itself.</summary>
internal sealed partial class KeyTemplate
{
    private readonly List<Segment> _segments;

    private KeyTemplate(List<Segment> segments)
    {
        _segments = segments;
        FieldNames = [.. segments.Where(segment => segment.IsField).Select(segment => segment.Text)];
    }

    public IReadOnlyList<string> FieldNames { get; }

    /// <exception cref="CliException">The template is invalid.</exception>
    public static KeyTemplate Parse(string text)
    {
        var template = new KeyTemplate([.. Token().Matches(text).Select(token => SegmentOf(token.Value))]);
        return template.FieldNames.Count > 0 ? template : throw Invalid("names no field, so all records would have the same key");
    }

    /// <param name="valueOf">Returns the value of the named field.</param>
    public byte[] Format(Func<string, byte[]> valueOf) =>
        [.. _segments.SelectMany(segment => segment.IsField ? valueOf(segment.Text) : Encoding.UTF8.GetBytes(segment.Text))];

    private static Segment SegmentOf(string token) => token switch
    {
        "{" or "}" => throw Invalid("has a brace that encloses no field name"),
        "{{" or "}}" => new Segment(token[..1], IsField: false),
        ['{', .. var name, '}'] => new Segment(name, IsField: true),
        _ => new Segment(token, IsField: false),
    };

    private static CliException Invalid(string reason) => CliException.Usage(
        $"--key-template {reason}.", "Example: --key-template 'orders/{customer}/{id}'. For a literal brace, write {{ or }}.");

    [GeneratedRegex(@"\{\{|\}\}|\{[^{}]+\}|[{}]|[^{}]+")]
    private static partial Regex Token();

    private readonly record struct Segment(string Text, bool IsField);
}
