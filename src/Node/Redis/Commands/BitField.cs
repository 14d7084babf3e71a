namespace AkkaKv.Node;

/// <summary><c>BITFIELD</c>, which reads and changes integers of any width at any bit offset in a string.</summary>
internal static class BitField
{
    private enum Verb
    {
        Get,
        Set,
        Increment,
    }

    private enum Overflow
    {
        Wrap,
        Saturate,
        Fail,
    }

    public static RespValue Run(KeyState key, CommandArguments arguments, bool mayWrite)
    {
        var steps = new List<Step>();
        if (Parse(arguments, steps) is { } error) return error;
        var writtenBytes = steps.Where(step => step.Verb != Verb.Get).Select(step => step.Field.EndByte).DefaultIfEmpty().Max();
        if (writtenBytes > 0 && !mayWrite) return RespValue.Error("ERR BITFIELD_RO only supports the GET subcommand");
        if (key.IsCollection) return RedisErrors.WrongType;
        if (writtenBytes == 0) return RespValue.Array([.. steps.Select(step => RespValue.Integer(step.Field.Read(key.Value.Span)))]);
        if (Math.Max(writtenBytes, key.Value.Length) > key.ValueBytesLimit) return ValueErrors.TooLarge(key);

        // As in Redis, the value grows even if every write fails with an overflow.
        var value = StringCommands.CopyOf(key, writtenBytes);
        var replies = new RespValue[steps.Count];
        for (var index = 0; index < replies.Length; index++) replies[index] = Apply(steps[index], value);
        if (!key.Value.Span.SequenceEqual(value)) key.Set(value, key.ContentType, key.ExpiresAt);
        return RespValue.Array(replies);
    }

    private static RespValue? Parse(CommandArguments arguments, List<Step> steps)
    {
        var overflow = Overflow.Wrap;
        for (var index = 2; index < arguments.Count;)
        {
            if (arguments.Is(index, "OVERFLOW"u8) && index + 1 < arguments.Count)
            {
                if (arguments.Is(index + 1, "WRAP"u8)) overflow = Overflow.Wrap;
                else if (arguments.Is(index + 1, "SAT"u8)) overflow = Overflow.Saturate;
                else if (arguments.Is(index + 1, "FAIL"u8)) overflow = Overflow.Fail;
                else return RespValue.Error("ERR Invalid OVERFLOW type specified");
                index += 2;
                continue;
            }

            Verb? verb = arguments.Is(index, "GET"u8) ? Verb.Get
                : arguments.Is(index, "SET"u8) ? Verb.Set
                : arguments.Is(index, "INCRBY"u8) ? Verb.Increment
                : null;
            var next = index + (verb == Verb.Get ? 3 : 4);
            if (verb is null || next > arguments.Count) return RedisErrors.Syntax;
            if (ParseField(arguments[index + 1].Span, arguments[index + 2].Span, out var field) is { } error) return error;
            var operand = 0L;
            if (verb != Verb.Get && !arguments.TryGetInteger(index + 3, out operand)) return RedisErrors.NotAnInteger;
            steps.Add(new Step(verb.Value, field, operand, overflow));
            index = next;
        }

        return null;
    }

    private static RespValue? ParseField(ReadOnlySpan<byte> type, ReadOnlySpan<byte> position, out Field field)
    {
        field = default;
        var isSigned = type is [(byte)'i', ..];
        if (type is not [(byte)'i' or (byte)'u', .. var digits]
            || !CommandArguments.TryParseInteger(digits, out var width) || width < 1 || width > (isSigned ? 64 : 63))
        {
            return RespValue.Error("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.");
        }

        var countsFields = position is [(byte)'#', ..];
        if (!BitCommands.TryParseOffset(countsFields ? position[1..] : position, countsFields ? (int)width : 1, out var offset))
            return BitCommands.InvalidOffset;
        field = new Field(offset, (int)width, isSigned);
        return null;
    }

    private static RespValue Apply(Step step, Span<byte> value)
    {
        var field = step.Field;
        var old = field.Read(value);
        if (step.Verb == Verb.Get) return RespValue.Integer(old);

        // Redis casts the operand of an unsigned SET, so a negative one saturates at the maximum.
        var exact = step.Verb == Verb.Increment ? (Int128)old + step.Operand
            : field.IsSigned ? step.Operand
            : (Int128)unchecked((ulong)step.Operand);
        var saturated = Int128.Clamp(exact, field.Minimum, field.Maximum);
        if (saturated != exact && step.Overflow == Overflow.Fail) return RespValue.Null;
        field.Write(value, unchecked((long)(step.Overflow == Overflow.Saturate ? saturated : exact)));
        return RespValue.Integer(step.Verb == Verb.Set ? old : field.Read(value));
    }

    private readonly record struct Step(Verb Verb, Field Field, long Operand, Overflow Overflow);

    /// <summary>A big-endian integer. The offset and the width are in bits.</summary>
    private readonly record struct Field(long Offset, int Width, bool IsSigned)
    {
        public long Maximum => long.MaxValue >> (IsSigned ? 64 - Width : 63 - Width);

        public long Minimum => IsSigned ? ~Maximum : 0;

        /// <summary>The length of the shortest value that contains the field.</summary>
        public int EndByte => (int)((Offset + Width + 7) >> 3);

        public long Read(ReadOnlySpan<byte> value)
        {
            var number = IsSigned ? -(long)BitCommands.Read(value, Offset) : 0;
            for (var bit = 0; bit < Width; bit++) number = (number << 1) + BitCommands.Read(value, Offset + bit);
            return number;
        }

        /// <summary>Writes the low bits of a number.</summary>
        public void Write(Span<byte> value, long number)
        {
            for (var bit = 0; bit < Width; bit++) BitCommands.Write(value, Offset + bit, (int)((number >> (Width - 1 - bit)) & 1));
        }
    }
}
