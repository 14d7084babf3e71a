using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Encodes the fields of a <see cref="PrefixToken"/>, most of them as varints.</summary>
internal static class PrefixTokenCodec
{
    /// <summary>A longer key is cut off, which only repeats the keys that share this much of it.</summary>
    private const int ListFromBytes = 512;

    private const long CounterMask = (1L << ChangeLog.CounterBits) - 1;

    public static void Encode(PrefixToken token, BinaryWriter writer)
    {
        writer.Write(token.Configuration);
        Write(token.KnownMembers, token.Replicas, Math.Max(token.NextExpiry, 0), token.Time, token.Part.Index, token.Part.Count);
        Write(token.Positions.Length);
        var previous = 0;
        foreach (var (member, position) in token.Positions)
        {
            Write(member - previous, position >> ChangeLog.CounterBits, position & CounterMask);
            previous = member;
        }

        Write(token.GapTime, token.Gaps.Length);
        foreach (var member in token.Gaps) Write(member);
        var from = token.ListFrom.GetValueOrDefault();
        from = from[..Math.Min(from.Length, ListFromBytes)];
        Write(token.ListFrom is null ? 0 : from.Length + 1);
        writer.Write(from.Span);
        if (token.HasUnknownPosition) Write(token.StartTime);

        void Write(params ReadOnlySpan<long> numbers)
        {
            foreach (var number in numbers) writer.Write7BitEncodedInt64(number);
        }
    }

    /// <summary>Returns null if the bytes are malformed.</summary>
    public static PrefixToken? Decode(byte[] bytes)
    {
        using var reader = new BinaryReader(new MemoryStream(bytes));
        try
        {
            var (configuration, knownMembers, replicas) = (reader.ReadUInt32(), Small(int.MaxValue), Small(int.MaxValue));
            var (nextExpiry, time) = (Number(ResolvedKey.Never), Number(ResolvedKey.Never / 2_000));
            var part = new KeyPart(Small(KeyPart.MaximumCount), Small(KeyPart.MaximumCount));
            var positions = ImmutableArray.CreateBuilder<MemberPosition>();
            for (var (count, member) = (Small(bytes.Length), 0); count > 0; count--)
            {
                member += Small(knownMembers - 1 - member);
                var start = Number(long.MaxValue >> ChangeLog.CounterBits);
                positions.Add(new MemberPosition(member, (start << ChangeLog.CounterBits) | Number(CounterMask)));
            }

            var gapTime = Number(ResolvedKey.Never);
            ImmutableArray<int> gaps = [.. Enumerable.Range(0, Small(bytes.Length)).Select(_ => Small(knownMembers - 1))];
            var fromBytes = Small(ListFromBytes + 1);
            var token = new PrefixToken
            {
                Configuration = configuration,
                KnownMembers = knownMembers,
                Replicas = replicas,
                NextExpiry = nextExpiry,
                Time = time,
                Part = part,
                Positions = [.. positions.DistinctBy(position => position.Member)],
                GapTime = gapTime,
                Gaps = gaps,
                ListFrom = fromBytes == 0 ? default(ReadOnlyMemory<byte>?) : reader.ReadBytes(fromBytes - 1),
            };
            return token.HasUnknownPosition ? token with { StartTime = Number(ResolvedKey.Never) } : token;
        }
        catch (Exception e) when (e is EndOfStreamException or FormatException)
        {
            return null;
        }

        long Number(long maximum) => reader.Read7BitEncodedInt64() is >= 0 and var number && number <= maximum
            ? number
            : throw new FormatException("A number in the token is out of range.");

        int Small(int maximum) => (int)Number(maximum);
    }
}
