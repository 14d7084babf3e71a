using System.Collections.Immutable;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Describes what a key index covers. It is committed atomically with every change to the index.</summary>
/// <param name="StoreId">The ID of the indexed store, which tells the index apart from that of a replaced store.</param>
/// <param name="Sequence">The store's sequence number up to which all key changes have been applied.</param>
internal sealed record KeyIndexState(ulong StoreId, ulong Sequence)
{
    private const uint Version = 1;

    /// <summary>The <see cref="IKeyIndexStore.ReadStamp">stamp</see> that the indexed store has.</summary>
    public ulong Stamp { get; init; }

    /// <summary>The stamp that the store is about to get, and for which the index is valid too; null for none.</summary>
    public ulong? NextStamp { get; init; }

    /// <summary>The row key at which the build continues; null once the index is complete.</summary>
    public byte[]? BuildFrom { get; init; }

    /// <summary>The tokens that may have stale entries, which the next sweep removes.</summary>
    public TokenSet Stale { get; init; } = TokenSet.Empty;

    /// <summary>The tokens whose stale entries the current sweep removes; empty if it only removes expired ones.</summary>
    public TokenSet Sweeping { get; init; } = TokenSet.Empty;

    /// <summary>The <see cref="KeyChange.Index"/> that the current sweep has reached.</summary>
    public long SweptIndex { get; init; }

    /// <summary>The entry at which the current sweep continues.</summary>
    public byte[] SweepFrom { get; init; } = [];

    /// <summary>The tokens of the bulk loads in progress, whose entries must not be removed.</summary>
    public TokenSet Loading { get; init; } = TokenSet.Empty;

    /// <summary>The longest lifetime of any entry that was removed because it had expired.</summary>
    public KeyLifetime Expired { get; init; }

    /// <summary>The field indexes. Changes to any other are ignored.</summary>
    public ImmutableArray<FieldIndexState> Fields { get; init; } = [];

    public bool IsBuilding => BuildFrom is not null || Fields.Any(state => state.BuildFrom is not null);

    public bool IsSweeping => !Sweeping.IsEmpty || SweptIndex != KeyChange.KeyOrder;

    /// <summary>The fraction of the rows that have been indexed. Tokens are uniform, so the build position measures it.</summary>
    public double Progress => BuildFrom is null ? 1 : Math.Min(0.999, RowKey.TokenAt(BuildFrom).Value / (double)ulong.MaxValue);

    public FieldIndexState? FieldOf(long id)
    {
        foreach (var field in Fields)
        {
            if (field.Id == id) return field;
        }

        return null;
    }

    /// <summary>True if a <see cref="KeyChange.Index"/> can be read.</summary>
    public bool IsComplete(long index) => BuildFrom is null && (index == KeyChange.KeyOrder || FieldOf(index) is { BuildFrom: null });

    /// <summary>Replaces the state of a field index.</summary>
    public KeyIndexState With(FieldIndexState field) => this with { Fields = Fields.Replace(FieldOf(field.Id)!, field) };

    /// <summary>Restarts the builds of some field indexes.</summary>
    public KeyIndexState Rebuilding(IEnumerable<FieldIndexState> fields) =>
        fields.Aggregate(this, (state, field) => state.With(field with { BuildFrom = [] }));

    /// <summary>Counts the expiring entries that some changes add to the field indexes.</summary>
    public KeyIndexState Counting(IEnumerable<KeyChange> changes)
    {
        var state = this;
        foreach (var (index, count) in changes.Where(change => change.Lifetime.Expires).CountBy(change => change.Index))
        {
            if (FieldOf(index) is { } field) state = state.With(field with { Expiring = field.Expiring + count });
        }

        return state;
    }

    public byte[] Encode() => new Wire.KeyIndexState
    {
        Version = Version,
        StoreId = StoreId,
        Sequence = Sequence,
        IsComplete = BuildFrom is null,
        BuildFrom = ByteString.CopyFrom(BuildFrom ?? []),
        Stale = { Stale.ToBounds() },
        Sweeping = { Sweeping.ToBounds() },
        SweepFrom = ByteString.CopyFrom(SweepFrom),
        Loading = { Loading.ToBounds() },
        Stamp = Stamp,
        NextStamp = NextStamp ?? 0,
        Expired = Expired.Seconds,
        Fields = { Fields.Select(field => field.ToWire()) },
        SweptIndex = SweptIndex,
    }.ToByteArray();

    /// <exception cref="InvalidDataException">The bytes are invalid, or another release wrote them in an unknown format.</exception>
    public static KeyIndexState Decode(ReadOnlySpan<byte> bytes)
    {
        Wire.KeyIndexState wire;
        try
        {
            wire = Wire.KeyIndexState.Parser.ParseFrom(bytes);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"The key index state is invalid: {e.Message}", e);
        }

        if (wire.Version != Version) throw new InvalidDataException($"The key index has the unknown format version {wire.Version}.");
        return new KeyIndexState(wire.StoreId, wire.Sequence)
        {
            BuildFrom = wire.IsComplete ? null : wire.BuildFrom.ToByteArray(),
            Stale = TokenSet.FromBounds(wire.Stale),
            Sweeping = TokenSet.FromBounds(wire.Sweeping),
            SweepFrom = wire.SweepFrom.ToByteArray(),
            Loading = TokenSet.FromBounds(wire.Loading),
            Stamp = wire.Stamp,
            NextStamp = wire.NextStamp == 0 ? null : wire.NextStamp,
            Expired = new KeyLifetime(wire.Expired),
            Fields = [.. wire.Fields.Select(FieldIndexState.FromWire)],
            SweptIndex = wire.SweptIndex,
        };
    }
}
