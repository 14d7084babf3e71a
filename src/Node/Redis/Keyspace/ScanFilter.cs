using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Selects the keys of one database by pattern and type. Pure.</summary>
/// <param name="Database">The database's prefix.</param>
/// <param name="Pattern">The glob pattern; null for all keys.</param>
/// <param name="Type">The name of a type; null for all.</param>
internal sealed record ScanFilter(ReadOnlyMemory<byte> Database, ReadOnlyMemory<byte>? Pattern, string? Type = null)
{
    /// <summary>Enough for any ordinary pattern on a page of the longest keys.</summary>
    private const long StepsPerPage = 8 * 1024 * 1024;

    public static RespValue TooExpensive { get; } = RespValue.Unsupported("ERR The pattern is too expensive to match. Use a simpler one.");

    /// <summary>The stored prefix that all matching keys share. Only those keys are read.</summary>
    public ReadOnlyMemory<byte> Prefix
    {
        get
        {
            byte[] prefix = [.. Database.Span, .. Glob.LiteralPrefix(Pattern.GetValueOrDefault().Span)];
            return prefix.AsMemory(0, Math.Min(prefix.Length, KeyLimits.MaximumBytes));
        }
    }

    /// <summary>Adds the names of a page's matching keys to a list. Returns false if the pattern is too expensive.</summary>
    public bool TrySelect(ImmutableArray<ScanRow> page, List<RespValue> names)
    {
        var steps = StepsPerPage;
        foreach (var (key, row) in page)
        {
            var name = key[Database.Length..];
            if (Selects(name.Span, KeySnapshot.Of(row).ContentType, ref steps)) names.Add(RespValue.Bulk(name));
        }

        return steps >= 0;
    }

    /// <summary>True if a stored key with this content type matches.</summary>
    public bool Selects(ReadOnlySpan<byte> key, string contentType)
    {
        var steps = StepsPerPage;
        return key.StartsWith(Database.Span) && Selects(key[Database.Length..], contentType, ref steps);
    }

    private bool Selects(ReadOnlySpan<byte> name, string contentType, ref long steps) =>
        (Type is null || Type == InspectionCommands.TypeOf(contentType))
        && (Pattern is not { } pattern || Glob.IsMatch(pattern.Span, name, ref steps));
}
