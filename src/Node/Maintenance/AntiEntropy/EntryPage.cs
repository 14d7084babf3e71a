using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Collects row tokens and hashes up to a limit. Keys that share a token are never split across pages.</summary>
/// <param name="limit">The number of entries after which no further token is added.</param>
internal sealed class EntryPage(uint limit)
{
    private readonly ImmutableArray<ulong>.Builder _tokens = ImmutableArray.CreateBuilder<ulong>();
    private readonly ImmutableArray<ulong>.Builder _hashes = ImmutableArray.CreateBuilder<ulong>();
    private ulong? _next;

    /// <summary>Bytes of the rows that were read.</summary>
    public long BytesRead { get; private set; }

    /// <summary>Adds rows, which must come after those in the page; false once the page is full.</summary>
    public bool Add(IEnumerable<StorageRow> rows)
    {
        foreach (var row in rows)
        {
            BytesRead += row.Key.Length + row.Value.Length;
            if (!RowKey.IsRecord(row.Key.Span)) continue;
            var token = RowKey.TokenOf(row.Key.Span).Value;
            if (_tokens.Count >= limit && _tokens[^1] != token)
            {
                _next = token;
                return false;
            }

            _tokens.Add(token);
            _hashes.Add(RecordCodec.Decode(row.Value).Hash(RowKey.KeyOf(row.Key).Span));
        }

        return true;
    }

    public LeafEntries Done() => new(_tokens.ToImmutable(), _hashes.ToImmutable(), IsEnd: _next is null, _next ?? 0);
}
