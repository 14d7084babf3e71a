using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using AkkaKv.Protocol;

namespace AkkaKv.Fuzz;

/// <summary>A stored value. The terms of several paths must be those that a walk of its <see cref="JsonDocument"/> finds.</summary>
internal sealed class FieldReaderTarget : FuzzTarget
{
    private static readonly JsonDocumentOptions AnyDepth = new() { MaxDepth = int.MaxValue };

    private static readonly string[] Values =
    [
        """{"a":1,"b":"x"}""",
        """{"c":[{"a":0}],"a":{"b":[1.50,"two",true,null,{"a":4},[5,[6]]]},"z":"a"}""",
        """{"a":{"b":1,"b":2},"a":[{"b":3},{"c":4},{"b":{"a":5}}]}""",
        """{"a":1,"\u0061":"\n\u00e9\ud83d\ude00","":false,"é/":2,"\u00e9\/":3}""",
        """{"\ud800":1,"a":["\udc00","\\ud800","\ud800\u0041","ok"]}""",
        "\uFEFF \r\n[ {\"a\" : -1e3} , \"text\" , 7 ]\t",
        "\"a\"", "-12.5e-3", "true",
        $"{{\"c\":{new string('[', 100)}{new string(']', 100)},\"a\":{new string('[', 100)}1{new string(']', 100)}}}",
    ];

    public static IReadOnlyList<FieldPath> Paths { get; } =
        [.. "$ $.a $.a.b $.a.b.a $[''] $['é/']".Split(' ').Select(FieldPath.Parse)];

    /// <summary>The model throws for each invalid string, once per path.</summary>
    public override long AllocationPerInputByte => 4_096;

    public override IEnumerable<byte[]> Seeds() => Values.Select(Encoding.UTF8.GetBytes);

    public override bool Run(byte[] input)
    {
        using var document = TryParseDocument(input);
        foreach (var path in Paths)
        {
            // The terms of earlier siblings must stay in the list.
            List<byte[]> terms = [[1]];
            List<byte[]> likely = [[1]];
            FieldReader.AddTerms(path, input, terms);
            FieldReader.AddLikelyTerms(path, input, likely);

            List<byte[]> expected = [[1], .. document is null ? [] : TermsOf(document.RootElement, path)];
            Assert.Equal(expected.Select(Convert.ToHexString), terms.Select(Convert.ToHexString));
            Assert.Equal(expected.Select(Convert.ToHexString), (document is null ? likely.Take(1) : likely).Select(Convert.ToHexString));
        }

        return document is not null;
    }

    private static JsonDocument? TryParseDocument(byte[] input)
    {
        var json = input.AsMemory(input is [0xEF, 0xBB, 0xBF, ..] ? 3 : 0);
        return Utf8.IsValid(input) && TryParse<JsonDocument, JsonException>(() => JsonDocument.Parse(json, AnyDepth), out var document)
            ? document
            : null;
    }

    private static IEnumerable<byte[]> TermsOf(JsonElement root, FieldPath path)
    {
        var selected = Flatten(root);
        foreach (var name in path.Names.Select(name => Encoding.UTF8.GetString(name)))
        {
            selected = selected.Where(element => element.ValueKind == JsonValueKind.Object)
                .SelectMany(element => element.EnumerateObject().Where(property => NameOf(property) == name).TakeLast(1))
                .SelectMany(property => Flatten(property.Value));
        }

        return selected.Select(TermOf).OfType<byte[]>();
    }

    private static IEnumerable<JsonElement> Flatten(JsonElement root)
    {
        var pending = new Stack<JsonElement>([root]);
        while (pending.TryPop(out var element))
        {
            if (element.ValueKind != JsonValueKind.Array) yield return element;
            else element.EnumerateArray().Reverse().ToList().ForEach(pending.Push);
        }
    }

    private static string? NameOf(JsonProperty property) => UnicodeOrNull(() => property.Name);

    private static byte[]? TermOf(JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.String => UnicodeOrNull(() => element.GetString()!) is { } text ? IndexValue.FromString(text).Term : null,
        JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False => IndexValue.FromJson(element.GetRawText()).Term,
        _ => null,
    };

    private static string? UnicodeOrNull(Func<string> read) =>
        TryParse<string, InvalidOperationException>(read, out var text) ? text : null;
}
