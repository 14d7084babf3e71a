using System.Text;
using AkkaKv.Node;
using AkkaKv.Node.Tests;

namespace AkkaKv.Fuzz;

/// <summary>A byte that selects a collection type, followed by one <see cref="CollectionPart"/> per line.</summary>
internal sealed class CollectionPartTarget : FuzzTarget
{
    private const int PageBytes = 96;
    private const int ValueBytesLimit = 1024;

    private static readonly (CollectionType Type, string First, string Second)[] Samples =
    [
        (CollectionType.List, """["a"]""", $$"""[""],[{"base64":"AP8="}],["{{new string('x', PageBytes)}}"]"""),
        (CollectionType.List, """["a"]""", ""),
        (CollectionType.Set, """["a"]""", string.Join(',', Enumerable.Range(0, 20).Select(n => $"""["member-{n}"]"""))),
        (CollectionType.SortedSet, """["a","1.5"]""", """["b","-Infinity"],["c","-0"],["d","1e300"],["c","0"],["a","2"]"""),
        (CollectionType.Hash, """["a","1"]""", $$"""[{"base64":"/w=="},"\u00e9"],["b","{{new string('x', PageBytes)}}"],["a",""]"""),
        (CollectionType.Stream, """["entry","1-1","f","v"]""", """["entry","2-1","f","v","g","w"],["group","g","2-1","2"],"""
            + """["consumer","g","c","5","-1"],["pending","g","1-1","c","5","1"],["pending","g","2-1","d","5","1"],["state","3-1","3-1","3"]"""),
        (CollectionType.Stream, """["group","g","0-0","-1"]""", """["state","18446744073709551615-1","0-0","9223372036854775807"]"""),
    ];

    /// <summary>Each element copies the pages on its path, whose keys can be as large as a member.</summary>
    public override long AllocationPerInputByte => 16 * 1024;

    public override IEnumerable<byte[]> Seeds() => Samples.Select(sample => Encoding.UTF8.GetBytes($$"""
        {{(char)sample.Type}}{"offset":0,"more":true,"elements":[{{sample.First}}]}
        {"offset":1,"elements":[{{sample.Second}}]}
        """));

    public override bool Run(byte[] input)
    {
        if (input is not [var first, ..] || !Enum.IsDefined((CollectionType)first)) return false;
        var (key, lines) = (new ImportedKey((CollectionType)first), input.AsMemory(1));
        CollectionPart? part = null;
        foreach (var line in lines.Span.Split((byte)'\n'))
        {
            if (!TryParse<CollectionPart, FormatException>(() => CollectionPart.Decode(lines[line]), out part)) return false;
            AssertRoundTrip(part, parsed => parsed.Encode(), encoded => CollectionPart.Decode(encoded));
            if (!TryParse<ImportedKey, CollectionException>(() => key.Import(part), out _)) return false;
        }

        var exported = key.Export();
        var copy = exported.Aggregate(new ImportedKey((CollectionType)first), (target, next) => target.Import(next));
        Assert.Equal(TextOf(exported), TextOf(copy.Export()));
        Assert.Equal(TextOf(exported), TextOf(key.Import(part!).Export()));
        CollectionElements.Present(key.Open(), ValueBytesLimit);
        return true;
    }

    private static string TextOf(List<CollectionPart> parts) =>
        Encoding.UTF8.GetString(new CollectionPart(0, [.. parts.SelectMany(part => part.Elements)]).Encode());

    private sealed class ImportedKey(CollectionType type)
    {
        private readonly MemoryPages _pages = new(PageBytes);
        private CollectionHead _head = CollectionHead.Empty;

        public StoredCollection Open() => new(type, _head, _pages) { ElementBytesLimit = ValueBytesLimit };

        public ImportedKey Import(CollectionPart part)
        {
            if (part.Offset == 0) _head = CollectionHead.Empty;
            var collection = Open();
            CollectionElements.Add(collection, part);
            _head = CollectionHead.Decode(collection.Save("key"u8.ToArray(), _pages.Write)!.Bytes);
            return this;
        }

        public List<CollectionPart> Export()
        {
            var (parts, cursor, offset) = (new List<CollectionPart>(), 0UL, 0L);
            do
            {
                (var elements, cursor) = CollectionElements.Read(Open(), cursor, 2 * PageBytes);
                parts.AddRange(CollectionPart.Split(offset, CollectionElements.WithoutFieldOrder(type, elements), hasMore: cursor != 0));
                offset += elements.Count;
            }
            while (cursor != 0);
            return parts;
        }
    }
}
