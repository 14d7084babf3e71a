using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One epoch for all keys of a replica.</summary>
/// <param name="epoch">The current epoch.</param>
/// <param name="raise">Makes the next epoch durable and returns it.</param>
internal sealed class WholeEpoch(uint epoch, Func<uint> raise) : IEpochs
{
    private uint _epoch = epoch;

    public uint Of(Token token) => _epoch;

    public void AdvanceAllEpochs() => _epoch = raise();

    public void AdvancePartitionEpoch(Token token) => AdvanceAllEpochs();

    public void AdvanceRangeEpochs(TokenRange range) => AdvanceAllEpochs();
}
