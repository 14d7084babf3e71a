using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>A store's note keeper. It passes each part of a <see cref="StoreNote"/> to the Merkle tree or the key index.</summary>
/// <param name="leaves">The Merkle tree's leaves; null if repair is disabled.</param>
/// <param name="keys">The key index.</param>
internal sealed class StoreNotes(INoteKeeper? leaves, KeyIndex keys) : INoteKeeper
{
    /// <inheritdoc/>
    public void Begin(ulong goneSequence)
    {
        leaves?.Begin(goneSequence);
        keys.Skip(goneSequence);
    }

    /// <inheritdoc/>
    public void Take(ulong lastSequence, ReadOnlySpan<byte> note)
    {
        if (StoreNote.TryRead(note, out var leafChanges, out var keyChanges))
        {
            leaves?.Take(lastSequence, leafChanges);
            keys.Take(lastSequence, keyChanges);
        }
        else
        {
            leaves?.Take(lastSequence, note);
            keys.Skip(lastSequence);
        }
    }

    /// <inheritdoc/>
    public void Keep()
    {
        leaves?.Keep();
        keys.Keep();
    }

    /// <inheritdoc/>
    public void Dropping(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
    {
        leaves?.Dropping(from, until);
        if (TokenSet.RangeOfRows(from.Span, until.Span) is { } tokens) keys.Dropping(tokens);
    }

    /// <inheritdoc/>
    public void Dropped()
    {
        leaves?.Dropped();
        keys.Dropped();
    }
}
