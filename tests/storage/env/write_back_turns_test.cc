#include "storage/env/write_back_turns.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace barnabas::env {
namespace {

TEST(WriteBackTurnsTest, ALogGetsEveryFifthPieceBesideAnUpload) {
  WriteBackTurns turns;
  WriteBackTurns::Writer log(&turns, 1, /*preferred=*/false);
  std::optional<WriteBackTurns::Writer> upload(std::in_place, &turns, 1,
                                               /*preferred=*/true);
  std::string order;
  for (int i = 0; i < 11; ++i) {
    ASSERT_NE(log.HasTurn(), upload->HasTurn());
    order += log.HasTurn() ? 'L' : 'U';
    WriteBackTurns::Writer& next = log.HasTurn() ? log : *upload;
    next.BeginPiece();
    EXPECT_FALSE(log.HasTurn() || upload->HasTurn());
    next.EndPiece();
  }
  EXPECT_EQ(order, "UUUULUUUULU");
  upload.reset();
  EXPECT_TRUE(log.HasTurn());
}

TEST(WriteBackTurnsTest, AStoreThatHangsDoesNotDelayAnotherDevice) {
  WriteBackTurns turns;
  WriteBackTurns::Writer upload(&turns, 2, /*preferred=*/true);
  upload.BeginPiece();
  EXPECT_TRUE(WriteBackTurns::Writer(&turns, 1, /*preferred=*/false).HasTurn());
}

TEST(WriteBackTurnsTest, ThreadsWriteAllPiecesOneAtATime) {
  WriteBackTurns turns;
  int pieces = 0;
  std::vector<std::thread> threads;
  for (const bool preferred : {true, true, false, false}) {
    threads.emplace_back([&, preferred] {
      WriteBackTurns::Writer writer(&turns, 1, preferred);
      for (int i = 0; i < 100; ++i) {
        writer.BeginPiece();
        const int before = pieces;
        std::this_thread::yield();
        pieces = before + 1;
        writer.EndPiece();
      }
    });
  }
  for (std::thread& each : threads) each.join();
  EXPECT_EQ(pieces, 400);
}

}  // namespace
}  // namespace barnabas::env
