using System.IO.Compression;
using AkkaKv.Protocol;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Stores the response to a <see cref="Transact"/> request in a receipt. Pure.</summary>
internal static class TransactReceipt
{
    /// <summary>A record holds 4 MiB, which must fit the previous receipt, this one as an intent, and their metadata.</summary>
    private const int DeflatedBytesLimit = 1536 * 1024;

    /// <summary>Returns a receipt without a stamp or hash. If the results do not fit, it holds a failure instead.</summary>
    /// <param name="reply">The response.</param>
    /// <param name="isLarge">True to compress the results.</param>
    public static Wire.Receipt Of(ClientReply reply, bool isLarge)
    {
        if (reply is not Transacted done) return new() { Failure = FailureCodec.ToWire((RequestFailure)reply) };
        var results = TransactionCodec.ToWire(done);
        if (!isLarge) return new() { Transacted = results };

        using var deflated = new MemoryStream();
        using (var stream = new DeflateStream(deflated, CompressionLevel.Optimal, leaveOpen: true)) results.WriteTo(stream);
        if (deflated.Length <= DeflatedBytesLimit) return new() { Deflated = UnsafeByteOperations.UnsafeWrap(deflated.ToArray()) };
        var tooLarge = new BadRequest(
            $"The results of the transaction take {deflated.Length} bytes when compressed, but at most {DeflatedBytesLimit} can be "
            + "stored for retries. Nothing was changed. Use fewer gets and adds.");
        return Of(tooLarge, isLarge);
    }

    public static ClientReply ReplyOf(Wire.Receipt receipt)
    {
        if (receipt.Transacted is { } done) return TransactionCodec.FromWire(done);
        if (receipt.Failure is { } failure) return FailureCodec.FromWire(failure) with { IsRecorded = true };
        using var stream = new DeflateStream(new MemoryStream(receipt.Deflated.ToByteArray()), CompressionMode.Decompress);
        return TransactionCodec.FromWire(Wire.Transacted.Parser.ParseFrom(stream));
    }
}
