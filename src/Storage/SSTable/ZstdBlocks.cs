using System.Buffers;
using System.IO.Compression;

namespace AkkaKv.Storage;

/// <summary>
/// Encodes and decodes blocks as zstd frames. A context holds several hundred kilobytes of native memory and is expensive to create, so one
/// per CPU is pooled for use by any thread. Additional contexts are created on demand and disposed after use, as is a context whose
/// operation failed.
/// </summary>
internal static class ZstdBlocks
{
    /// <summary>The zstd library's default.</summary>
    public const int DefaultLevel = 3;

    /// <summary>Higher ("ultra") levels use more memory for windows larger than any block.</summary>
    public const int LimitLevel = 19;

    /// <summary>Indexed by level, because an encoder cannot change its level.</summary>
    private static readonly ZstandardEncoder?[][] IdleEncoders =
        [.. Enumerable.Range(0, LimitLevel + 1).Select(_ => new ZstandardEncoder?[Environment.ProcessorCount])];

    private static readonly ZstandardDecoder?[] IdleDecoders = new ZstandardDecoder?[Environment.ProcessorCount];

    /// <summary>Returns the bytes written, or 0 if the target is too small.</summary>
    public static int Encode(ReadOnlySpan<byte> content, Span<byte> target, int level)
    {
        var encoder = Rent(IdleEncoders[level]) ?? new ZstandardEncoder(level);
        var isReusable = false;
        try
        {
            // A frame that is written in one call records its content size.
            var status = encoder.Compress(content, target, out _, out var length, isFinalBlock: true);
            encoder.Reset();
            isReusable = true;
            return status == OperationStatus.Done ? length : 0;
        }
        finally
        {
            Return(IdleEncoders[level], encoder, isReusable);
        }
    }

    /// <summary>Returns the bytes written. A frame that records its content size is decoded in one pass, which allocates nothing.</summary>
    /// <exception cref="InvalidDataException">The frame is invalid, or its content does not fit.</exception>
    /// <exception cref="IOException">The frame needs a window that is too large.</exception>
    public static int Decode(ReadOnlySpan<byte> frame, Span<byte> content)
    {
        var decoder = Rent(IdleDecoders) ?? new ZstandardDecoder();
        var isReusable = false;
        try
        {
            var status = decoder.Decompress(frame, content, out var consumed, out var length);
            if (status != OperationStatus.Done || consumed != frame.Length)
                throw new InvalidDataException("the block cannot be decompressed");
            decoder.Reset();
            isReusable = true;
            return length;
        }
        finally
        {
            Return(IdleDecoders, decoder, isReusable);
        }
    }

    private static T? Rent<T>(T?[] idle) where T : class
    {
        for (var slot = 0; slot < idle.Length; slot++)
        {
            if (Volatile.Read(ref idle[slot]) is not null && Interlocked.Exchange(ref idle[slot], null) is { } context)
                return context;
        }

        return null;
    }

    private static void Return<T>(T?[] idle, T context, bool isReusable) where T : class, IDisposable
    {
        for (var slot = 0; isReusable && slot < idle.Length; slot++)
        {
            if (Volatile.Read(ref idle[slot]) is null && Interlocked.CompareExchange(ref idle[slot], context, null) is null)
                return;
        }

        context.Dispose();
    }
}
