using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One node's rows of a token range, up to a size limit.</summary>
/// <param name="source">The node.</param>
/// <param name="last">The last token of the range.</param>
/// <param name="limitBytes">Once the rows reach this size, the copy ends before the next token.</param>
internal sealed class ReplicaCopy(ReplicaId source, Token last, long limitBytes)
{
    public ReplicaId Source => source;

    /// <summary>In row key order.</summary>
    public List<ReplicaRow> Rows { get; } = [];

    /// <summary>The last token for which the copy is complete.</summary>
    public Token Last { get; private set; } = last;

    public long Bytes { get; private set; }

    public bool IsFull { get; private set; }

    /// <summary>Appends a row, unless the copy is full. Keys that share a token are never split.</summary>
    public void Add(ReplicaRow row)
    {
        if (IsFull) return;
        if (Bytes >= limitBytes && RowKey.TokenOf(row.RowKey.Span) is var token && token != RowKey.TokenOf(Rows[^1].RowKey.Span))
        {
            (Last, IsFull) = (new Token(token.Value - 1), true);
            return;
        }

        Rows.Add(row);
        Bytes += row.RowKey.Length + row.Record.Length;
    }
}
