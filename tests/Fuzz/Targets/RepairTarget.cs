using System.Runtime.Serialization;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Fuzz;

/// <summary>The messages and the state of repair jobs. The input is the one-letter manifest, followed by the body.</summary>
internal sealed class RepairTarget : FuzzTarget
{
    private readonly RepairSerializer _serializer = new(system: null!);

    public override IEnumerable<byte[]> Seeds()
    {
        var pair = new RepairPair(new ReplicaId(1), new ReplicaId(2));
        var round = new RepairRound(3, default, 1000) { EndedAt = 2000, Exchanges = 2 };
        var purge = new PurgeRun(4, 5, default, 1000) { BlockedBy = "n2" };
        var job = new RepairJob(7) { Current = round, Owners = [pair.Source], Left = [pair], HintedRanges = [pair], History = [round], Purge = purge };
        object[] messages =
        [
            job, new RepairShown(job, "n2"), new RepairOrder(7, default) { HintedRange = pair }, new ExchangeOrder(1, 7, pair.Target),
            new ExchangeDone(1, new ExchangeReport { Outcome = default, Detail = "equal" }), new SlotWanted(7, 1, true), new SlotGranted(7),
            new SlotReturned(7), new PurgeOrder(1, 7, purge), new PurgeDone(1, new PurgeReport(default, "done")),
        ];
        return messages.Select(Encode);
    }

    public override bool Run(byte[] input)
    {
        if (input.Length == 0 || !TryParse<object, SerializationException>(() => Decode(input), out var message)) return false;
        AssertRoundTrip(message, Encode, Decode);
        return true;
    }

    private byte[] Encode(object message) => [(byte)_serializer.Manifest(message).Single(), .. _serializer.ToBinary(message)];

    private object Decode(byte[] input) => _serializer.FromBinary(input[1..], ((char)input[0]).ToString());
}
