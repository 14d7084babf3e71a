using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The rows of a strong key on its replicas, which accept a series of proposals one replica at a time.</summary>
/// <remarks>There are few values, so they recur. A proposal that lacks a majority can lose to another with the same revision.</remarks>
internal sealed class ChangingKey
{
    private readonly Chance _chance;
    private readonly IReadOnlyList<ReplicaId> _owners;
    private readonly Dictionary<ReplicaId, RegisterRecord> _accepted;
    private RegisterRecord _chosen;
    private RegisterRecord _proposed;
    private ulong _lastRound;

    public ChangingKey(string name, Ring ring, Chance chance)
    {
        Key = Encoding.UTF8.GetBytes(name);
        _chance = chance;
        _owners = ring.WriteOwnerIdsOf(ring.PartitionOf(Token.Of(Key.Span)));
        _chosen = Propose(revision: 1);
        _proposed = Propose(revision: 2);
        _accepted = _owners.ToDictionary(owner => owner, _ => _chosen);
    }

    public ReadOnlyMemory<byte> Key { get; }

    /// <summary>The value that a linearizable read of this key alone would return now.</summary>
    public byte ChosenValue => ValueOf(_chosen.Register);

    public static byte ValueOf(Register register) => register.Value.Span[0];

    public RegisterRecord RecordAt(ReplicaId owner) => _accepted[owner];

    /// <summary>One replica accepts a proposal.</summary>
    public void Step()
    {
        var owner = _chance.OneOf(_owners);
        if (_accepted[owner].Accepted < _chosen.Accepted && _chance.Of(0.5))
        {
            _accepted[owner] = _chosen;
            return;
        }

        _accepted[owner] = _proposed;
        var hasMajority = 2 * _accepted.Values.Count(record => record.Accepted == _proposed.Accepted) > _owners.Count;
        if (hasMajority) _chosen = _proposed;
        if (hasMajority || _chance.Of(0.1)) _proposed = Propose(_chosen.Register.Revision + 1);
    }

    private RegisterRecord Propose(ulong revision)
    {
        _lastRound++;
        byte[] value = [(byte)_chance.Between(1, 3)];
        return RegisterRecord.Proposed(new Ballot(_lastRound, 1), new Register { Revision = revision, IsDeleted = false, Value = value });
    }
}
