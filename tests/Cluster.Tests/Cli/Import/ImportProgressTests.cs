using CsCheck;

namespace AkkaKv.Cli.Tests;

public sealed class ImportProgressTests
{
    [Fact]
    public void ImportProgress_should_count_only_lines_with_none_missing_before_them()
    {
        var progress = new ImportProgress(default);

        progress.Done(2, new ImportPosition(2, 20));
        progress.Done(3, new ImportPosition(3, 30));
        Assert.Equal(new ImportPosition(0, 0), progress.Position);
        progress.Done(1, new ImportPosition(1, 10));
        Assert.Equal(new ImportPosition(3, 30), progress.Position);
    }

    [Fact]
    public void ImportProgress_should_stop_before_the_first_line_that_failed() =>
        Gen.Int[1, 200]
            .SelectMany(count => Gen.Select(
                Gen.Shuffle(Enumerable.Range(1, count).ToArray()), Gen.Int[1, count].HashSet[0, Math.Min(count, 5)]))
            .Sample((order, failed) =>
            {
                var progress = new ImportProgress(default);
                foreach (var line in order)
                {
                    if (failed.Contains(line))
                        progress.Failed(line);
                    else
                        progress.Done(line, new ImportPosition(line, line * 10));
                }

                var expected = failed.Count == 0 ? order.Length : failed.Min() - 1;
                return progress.Position == new ImportPosition(expected, expected * 10);
            });

    [Fact]
    public void ImportState_should_load_what_was_saved_and_leave_no_temporary_file()
    {
        using var folder = new TemporaryFolder();
        var state = new ImportState(folder["state"]);

        Assert.Null(state.Load());
        state.Save(new ImportPosition(7, 70));
        state.Save(new ImportPosition(8, 80));
        Assert.Equal(new ImportPosition(8, 80), state.Load());
        Assert.Equal(folder["state"], Assert.Single(Directory.GetFiles(folder.Path)));
        state.Delete();
        Assert.Null(state.Load());
    }

    [Testing.LinuxFact("file modes")]
    public void ImportState_should_be_private_even_if_a_killed_import_left_a_public_draft()
    {
        using var folder = new TemporaryFolder();
        Testing.FileModes.Set(folder.Write("state.new", "{"), "644");

        new ImportState(folder["state"]).Save(new ImportPosition(7, 70));

        Assert.Equal("600", Testing.FileModes.Of(folder["state"]));
    }

    [Theory]
    [InlineData("")]
    [InlineData("no json")]
    [InlineData("""{"lines":-1,"bytes":0}""")]
    public void ImportState_should_reject_an_invalid_file(string text)
    {
        using var folder = new TemporaryFolder();

        Assert.Throws<CliException>(() => new ImportState(folder.Write("state", text)).Load());
    }
}
